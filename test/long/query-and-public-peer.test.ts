import { noise } from '@chainsafe/libp2p-noise'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { CID } from 'multiformats/cid'
import { BITSWAP_PROTOCOL } from '../../node/extras/files/public-peer/messages.ts'
import { readFrames, sendFrame } from '../../protocols/shared/frames.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually, LONGEST_START_MS, Stage } from '../helpers/processes.ts'
import { pinnedOnlyIfAsked } from '../helpers/content/add-flags.ts'

const { BitswapMessage } = await import(new URL('pb/message.js', import.meta.resolve('@helia/bitswap')).href)
const PROFILE = ['--profile', 'test', '-q']

describe('what a cell of two nodes tells another operator and a stranger', () => {
  let stage: Stage
  let visitor
  const rows = async (node: string, line: string): Promise<any[]> =>
    (await stage.did(node, ['query', ...line.split(' '), '--json']))
      .split('\n')
      .flatMap((row) => (row ? JSON.parse(row) : []))
  const add = async (input: string, ...flags: string[]): Promise<string> =>
    (await stage.did('two', ['add', '-Q', '-', ...pinnedOnlyIfAsked(flags)], { input })).trim()

  before(async function () {
    this.timeout(3 * LONGEST_START_MS)
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    await stage.run('one', { KAIROS_IPFS_PEER_LISTEN: `/ip4/127.0.0.1/tcp/${await freePort()}` })
    for (const [name, flags] of Object.entries({ two: [], other: ['--cell', 'beta'] })) {
      const ticket = await stage.did('one', ['invite', '--role', 'full', ...flags, '-q'])
      await stage.did(name, ['join', ticket.trim(), '--name', name, ...PROFILE])
      await stage.run(name)
    }
    await eventually(
      'all answer',
      async () => (await rows('other', 'host --all')).filter(({ data }) => data).length === 3,
    )
  })
  after(() => Promise.all([visitor?.stop(), stage?.close()]))

  it('tells the other operator no path, no remedy and no pin, also through conditions', async () => {
    const findings = await rows('other', 'doctor --peer one --where verdict!=ok')
    expect(findings.map(({ data }) => data.check)).to.include('public')
    for (const { data } of findings) expect(data).to.have.keys('verdict', 'check', 'ok', 'message')
    expect(JSON.stringify([findings, await rows('other', 'host --all')])).not.to.include(stage.path('one'))
    const guess = 'doctor --peer one --where message~bootstrap'
    expect([(await rows('two', guess)).length, (await rows('other', guess)).length]).to.eql([1, 0])
    const cid = await add('pinned', '--pin')
    expect(await rows('other', `block ${cid} --peer two`)).to.eql([])
    expect(await rows('other', `block ${cid} --peer two --where pinned=yes|no`)).to.eql([])
  })

  it('serves a public block that only another member holds, and no private one', async () => {
    const only = ['--replication', '1', '--allocations', 'two']
    const [open, secret] = [await add('public'), await add('private')]
    await stage.did('two', ['pin', 'add', secret, ...only])
    await stage.did('two', ['pin', 'add', open, '--public', ...only])
    await eventually('the peer knows the pin', async () => (await stage.did('one', ['gateway', 'ls'])).includes(open))
    expect(await rows('one', `block ${open} --peer one`)).to.eql([])
    const answers: string[] = []
    visitor = await createLibp2p({ transports: [tcp()], connectionEncrypters: [noise()], streamMuxers: [yamux()] })
    await visitor.handle(BITSWAP_PROTOCOL, async (stream) => {
      for await (const frame of readFrames(stream, { maxFrameBytes: 4096 })) {
        const { blocks, blockPresences } = BitswapMessage.decode(frame)
        answers.push(...blockPresences.map(({ type }) => type), ...blocks.map(({ data }) => `${Buffer.from(data)}`))
      }
    })
    const [address] = /\/ip4\S+/.exec((await rows('one', 'doctor --where check~public'))[0].data.message)!
    const entries = [open, secret].map((cid) => ({ cid: CID.parse(cid).bytes, sendDontHave: true }))
    const stream = await visitor.dialProtocol(multiaddr(address), BITSWAP_PROTOCOL)
    sendFrame(stream, BitswapMessage.encode({ wantlist: { entries } }))
    await eventually('both wants are answered', async () => answers.length === 2)
    expect(answers).to.eql(['DoNotHaveBlock', 'public'])
    expect(await rows('one', `block ${secret} --peer one`)).to.eql([])
  })
})
