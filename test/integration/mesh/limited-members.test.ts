import { writeFile } from 'node:fs/promises'
import * as dagCbor from '@ipld/dag-cbor'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { createLanes } from '../../../node/mesh/network/index.ts'
import { askForNeighbours } from '../../../node/mesh/network/patches/kad-dht.ts'
import { streamRule } from '../../../node/mesh/network/limit-rules.ts'
import type { Network } from '../../../node/mesh/network/types.ts'
import { BLOCKS_PROTOCOL, BlocksClient } from '../../../protocols/blocks/index.ts'
import { streamNode } from '../../../node/mesh/calls/index.ts'
import { writeKeys } from '../../../node/extras/state/kv/peer-routes.ts'
import { networkOf } from '../../helpers/network/callee.ts'
import { askPins } from '../../../protocols/pins/index.ts'
import { query } from '../../../protocols/query/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { withoutOwnCheck } from '../../helpers/network/bare-member.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'
import { pinnedOnlyIfAsked } from '../../helpers/content/add-flags.ts'

const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }
const SENSOR = ['signal.write:hall', 'kv.read:hall/', 'kv.write:hall/']
const WRITER = ['content.add', 'content.read', 'pin.read', 'pin.write', 'reg.write', 'name.read', 'name.set:own-']
const PROBE = ['content.add', 'pin.read', 'kv.read:hall/', 'kv.write:hall/']
const { signal } = new AbortController()

const failureOf = (work: Promise<unknown>): Promise<string> => work.then(() => 'it was allowed', messageOf)

describe('limited members in a mesh of two cells', () => {
  let mesh: Operators
  let probe: Network
  let meshId: string
  let alpha: PeerId
  let beta: PeerId
  const did = async (node: string, ...args: string[]) => (await mesh.stage.did(node, args)).trim()
  const refused = async (node: string, ...args: string[]) => {
    const { code, stderr } = await mesh.stage.kairos(node, args)
    expect(code, args.join(' ')).not.to.equal(0)
    return stderr
  }
  const added = async (node: string, text: string, ...flags: string[]) => {
    await writeFile(mesh.stage.path('file'), text)
    return did(node, 'add', mesh.stage.path('file'), '-q', ...pinnedOnlyIfAsked(flags))
  }
  const connect = async (node: string) =>
    peerIdFromString(await probe.connect((await mesh.stage.json(node, ['id'])).addresses[0], signal))

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 300)
    for (const name of ['alpha', 'beta']) await mesh.run(name, SILENT)
    await mesh.join('sensor', 'alpha', 'light', '--allow', ...SENSOR)
    await mesh.join('writer', 'alpha', 'light', ...WRITER.flatMap((right) => ['--allow', right]))
    await mesh.join('probe', 'alpha', 'light', '--allow', ...PROBE)
    await mesh.run('sensor')
    await mesh.run('writer', SILENT)
    await mesh.reach(2, ['alpha', 'beta', 'sensor', 'writer'])
    ;({ network: probe, meshId } = await withoutOwnCheck(mesh.stage.path('probe')))
    alpha = await connect('alpha')
    beta = await connect('beta')
  })
  after(async () => {
    await probe?.stop()
    await mesh.close()
  })

  it('shows the limit on the node, in its cell and in other cells', async () => {
    expect(await did('sensor', 'id')).to.include(`limited to ${SENSOR.join(' ')}`)
    for (const node of ['alpha', 'beta'])
      await eventually('the limit', async () =>
        (await did(node, 'peers')).includes(`sensor is limited to ${SENSOR.join(' ')}`),
      )
  })

  it('lets a sensor report, send its signals and use its keys', async () => {
    await did('sensor', 'signal', 'add', 'hall-heat', '--push', '--level', '--slot', '1s')
    await did('alpha', 'signal', 'set', 'hall-heat', '--share', 'beta')
    await eventually('the signal', async () => (await did('beta', 'signal', 'ls')).includes('hall-heat'))
    expect(await did('sensor', 'signal', 'hall-heat')).to.include('lacks the right signal.read')
    await eventually('the report', async () =>
      JSON.parse(await did('beta', 'coherence', '--json')).reports.some(({ name }) => name === 'sensor'),
    )
    await did('sensor', 'kv', 'set', 'hall/mode', 'on', '--for', '1h')
    expect(await did('sensor', 'kv', 'ls', 'hall/')).to.equal('hall/mode = on')
  })

  it('lets a node add, pin, fetch and write registers if its ticket allows that', async () => {
    expect(await did('alpha', 'cat', await added('writer', 'from the writer', '--pin'))).to.equal('from the writer')
    await did('alpha', 'name', 'set', 'news', await added('beta', 'from beta', '--pin', '--share', 'alpha'))
    await eventually(
      'the name',
      async () => (await mesh.stage.kairos('writer', ['cat', '@news'])).stdout === 'from beta',
    )
    await did('writer', 'space', 'create', 'crew', '--writers', 'alpha')
    await did('writer', 'reg', 'set', 'crew/plan', 'north')
    await eventually('the register', async () =>
      (await mesh.stage.kairos('alpha', ['reg', 'get', 'crew/plan'])).stdout.includes('north'),
    )
  })

  it('lets a light node change the names that its ticket allows', async () => {
    const cid = await added('writer', 'named by the writer')
    await did('writer', 'name', 'set', 'own-notes', cid)
    expect(await did('alpha', 'name', 'history', 'own-notes'))
      .to.include(cid)
      .and.include('writer')
    expect(await refused('writer', 'name', 'set', 'own-notes', cid, '--was', 'none')).to.include('nothing was changed')
    expect(await refused('writer', 'name', 'set', 'news', cid)).to.include('name.set:news')
    await did('writer', 'name', 'rm', 'own-notes')
    expect(await refused('alpha', 'name', 'get', 'own-notes')).to.include('nothing is called')
  })

  it('names the missing right in the commands of the limited node', async () => {
    const cid = await added('alpha', 'private')
    const commands = {
      'content.read': ['cat', cid],
      'pin.write': ['pin', 'rm', cid],
      'status.read': ['stable'],
      'kv.write:door': ['kv', 'set', 'door', 'open'],
      'topic.pub': ['topic', 'pub', 'door', 'open'],
      'signal.write:roof': ['signal', 'add', 'roof', '--push', '--level', '--slot', '1s'],
    }
    for (const [right, args] of Object.entries(commands))
      expect(await refused('sensor', ...args)).to.include(`lacks the right ${right};`)
  })

  it('gives a limited node no more by an invitation or a token', async () => {
    expect(await refused('sensor', 'invite', '--role', 'light')).to.include('E_TICKET_RIGHTS')
    const token = await did('alpha', 'token', 'create', 'app', '--allow', 'kv.write', '-q')
    await did('sensor', '--token', token, 'kv', 'set', 'hall/app', 'on')
    expect(await refused('sensor', '--token', token, 'kv', 'set', 'door', 'open')).to.include('lacks the right')
  })

  it('has full nodes refuse keys and leases outside the limit', async () => {
    const ask = (call: object) =>
      Array.fromAsync(
        streamNode({ network: networkOf(probe.libp2p) }, alpha, writeKeys, { body: dagCbor.encode(call) }, { signal }),
      )
    const [key, value] = [Buffer.from('door'), Buffer.from('open')]
    expect(await ask({ type: 'put', key: Buffer.from('hall/probe'), value })).to.have.length(1)
    expect(await failureOf(ask({ type: 'put', key, value }))).to.include('kv.write:door')
    for (const type of ['range', 'watch']) expect(await failureOf(ask({ type, key }))).to.include('kv.read:door')
    expect(await failureOf(ask({ type: 'compact', revision: 1 }))).to.include('lacks the right kv.write')
    const id = await did('alpha', 'kv', 'lease', 'grant', '1h', '-q')
    expect(await ask({ type: 'revoke', id }).catch(({ code }) => code)).to.equal('E_KV_LEASE_FOREIGN')
  })

  it('has the full nodes of both cells refuse blocks, queries and changes of pins', async () => {
    const open = (peer: PeerId) => openStream(probe.libp2p, peer, BLOCKS_PROTOCOL)
    const lanes = createLanes(probe.libp2p)!
    for (const [name, peer] of Object.entries({ alpha, beta })) {
      const cid = CID.parse(await added(name, `kept by ${name}`))
      for (const opener of [open, lanes.open.bind(lanes)]) {
        const blocks = new BlocksClient({ openStream: opener, matches: async () => true, judge: () => undefined })
        expect(await blocks.want(peer, cid, { take: async () => undefined, signal })).to.equal(undefined)
      }
      const rows = query(probe.libp2p, peer, { what: 'peers', params: {} }, { signal })
      expect(await failureOf(Array.fromAsync(rows))).to.include('status.read')
    }
    const removal = askPins(
      probe.libp2p,
      alpha,
      { op: 'remove', args: [await added('alpha', 'pinned', '--pin')] },
      signal,
    )
    expect(await failureOf(removal)).to.include('pin.write')
  })

  it('has the DHT help a limited node to find peers, but not content', async () => {
    const { dht } = (probe.libp2p as any).services
    await askForNeighbours(dht, probe.libp2p.peerId, beta, signal)
    const question = { type: 'GET_PROVIDERS', key: CID.parse(await added('beta', 'listed')).multihash.bytes }
    const events = await Array.fromAsync<{ name: string }>(dht.network.sendRequest(beta, question, { signal }))
    expect(events.at(-1)!.name).to.equal('QUERY_ERROR')
  })

  it('has a rule for every protocol that a full node registers, and resets the streams without a right', async () => {
    const { protocols } = await (probe.libp2p as any).services.identify.identify(probe.libp2p.getConnections(alpha)[0])
    expect(protocols.filter((protocol: string) => streamRule(protocol, meshId) === undefined)).to.deep.equal([])
    for (const protocol of ['/ipfs/bitswap/1.2.0', '/kairos/raft/1.0.0']) {
      expect(protocols).to.include(protocol)
      const stream = await openStream(probe.libp2p, alpha, protocol)
      await failureOf(Array.fromAsync(stream))
      expect(stream.status, protocol).to.equal('reset')
    }
  })
})
