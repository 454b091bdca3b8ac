import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import {
  formatAddCheckpoint,
  formatNote,
  formatVerifierKey,
  parseAddCheckpoint,
  parseVerifierKey,
  signatureLine,
  signText,
  SIZE_TYPE,
} from '../../../../consensus/tlog/index.ts'
import { Cosignatures } from '../../../../node/records/journal/cosignatures.ts'
import { Journal } from '../../../../node/records/journal/journal.ts'
import { keyOfOrigin, originOf } from '../../../../node/records/journal/origin.ts'
import { OutsideWitnesses } from '../../../../node/records/journal/outside-witnesses.ts'
import { JournalStore, ready } from '../../../../node/records/journal/store.ts'
import { createLog } from '../../../../node/base/telemetry/log.ts'
import { WitnessedLogs } from '../../../../node/records/witness/logs.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { MemorySublevel, type Rows } from '../../../helpers/storage/memory-sublevel.ts'
import { Signer } from '../../../helpers/sensing/signed-log.ts'
import { entriesFrom } from './entries.ts'

const MESH = 'bafyreibenogkf6sxavvyw4eeoiwrj5tvgkzkfepgv2wtvphlhozlqbvz7e'
const KEY = await generateKeyPair('Ed25519')
const ORIGIN = originOf(MESH, peerIdFromPrivateKey(KEY).toString())
const MINUTE = 60_000

/** Nothing: the connection is cut. */
type Answer = [status: number, body: string, headers?: Record<string, string>] | undefined

async function signedByAnother(request: string): Promise<Answer> {
  const { key, sign } = new Signer('witness.example/w', 'timed')
  return [200, signatureLine(await signText(parseAddCheckpoint(request)!.checkpoint.note.text, key, sign, 1))]
}

describe('witnesses beyond the mesh', () => {
  const signer = new Signer('witness.example/w', 'timed')
  const id = formatVerifierKey(signer.key)
  let server: Server
  let url: string
  let paths: string[]
  let witness: WitnessedLogs
  let answer: (body: string) => Promise<Answer>
  let show: (hash: string) => Promise<string | undefined>
  let journal: Journal
  let sizeAtStart: number
  let cosignatures: Cosignatures
  let left: string[]
  let outside: OutsideWitnesses

  /** As a witness of ours answers; what HTTP makes of its errors is tested with the API. */
  const sign = async (body: string): Promise<Answer> => {
    try {
      const signed = await witness.add(body)
      return 'known' in signed ? [409, `${signed.known}\n`, { 'content-type': SIZE_TYPE }] : [200, signed.signature]
    } catch (error) {
      return [codeOf(error) === 'E_WITNESS_LOG' ? 404 : 422, '']
    }
  }
  const openWitness = (origin = ORIGIN) =>
    WitnessedLogs.open({
      keys: new Map([[origin, [keyOfOrigin(ORIGIN, 'plain')!]]]),
      own: signer.key,
      sign: signer.sign,
      rows: new MemorySublevel(),
      now: Date.now,
      tell: () => undefined,
    })
  const grow = (count: number, seed = 2) => {
    const { store } = journal
    return store.append(entriesFrom(seed, count, store.lastTime).map(ready))
  }
  /** The node after a start, with a journal of so many entries, and ten that it has noted since. */
  const start = async (size: number, rows: Rows = new Map()): Promise<void> => {
    const store = await JournalStore.open(new MemorySublevel())
    await store.append(entriesFrom(1, size).map(ready))
    sizeAtStart = size
    const onFatal = (error: unknown) => expect.fail(String(error))
    journal = new Journal({ store, privateKey: KEY, origin: ORIGIN, now: Date.now, keptFrom: () => 0, onFatal })
    cosignatures = await Cosignatures.open(new MemorySublevel(rows), journal, [id])
    outside = new OutsideWitnesses({
      witnesses: [{ url: `${url}/w/`, key: id }],
      current: () => ({ journal, cosignatures, sizeAtStart }),
      onOtherPast: async (origin) => void left.push(origin),
      log: createLog({ level: 'silent', format: 'text' }).forComponent('witness'),
    })
    await grow(10)
  }
  const signed = () => cosignatures.rows(String).map(({ name, size }) => [name, size])
  const messages = (now = 0) => outside.checks(now).map(({ message, remedy }) => `${message}\n${remedy}`)

  before(async () => {
    server = createServer(async (request, response) => {
      paths.push(request.url!)
      const [, hash] = /^\/w\/logs\/(\w+)\/checkpoint$/.exec(request.url!) ?? []
      if (request.method === 'GET') return void response.end(await show(hash))
      const answered = await answer(await text(request))
      if (answered === undefined) return void request.socket.destroy()
      const [status, body, headers] = answered
      response.writeHead(status, headers).end(body)
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  })
  after(() => server.close())
  beforeEach(async () => {
    ;[paths, left, answer] = [[], [], sign]
    show = (hash) => witness.newest(hash)
    witness = await openWitness()
    await start(300)
  })

  it('sign the journal as it grows, and again after a restart', async () => {
    const rows: Rows = new Map()
    await start(300, rows)
    await outside.look(0)
    expect(signed()).to.deep.equal([[signer.key.name, 310]])
    await grow(40)
    await outside.look(9 * MINUTE)
    expect(signed()).to.deep.equal([[signer.key.name, 310]])
    await outside.look(10 * MINUTE)
    expect(signed()).to.deep.equal([[signer.key.name, 350]])
    expect(messages()).to.deep.equal(['1 of 1 beyond the mesh have signed\nundefined'])
    cosignatures = await Cosignatures.open(new MemorySublevel(rows), journal, [id])
    expect(signed()).to.deep.equal([[signer.key.name, 350]])
  })

  it('tell how far they have signed where the node does not know', async () => {
    await witness.add(formatAddCheckpoint({ old: 0, proof: [], checkpoint: await journal.checkpoint(120) }))
    await outside.look(0)
    expect(signed()).to.deep.equal([[signer.key.name, 310]])
  })

  it('cost nothing while they are away, but a line after a while', async () => {
    answer = async () => undefined
    for (const minute of [0, 0.5, 1, 2, 3, 7]) await outside.look(minute * MINUTE)
    expect(paths).to.have.lengthOf(4)
    expect(messages(29 * MINUTE)[0]).to.include('0 of 1')
    expect(messages(31 * MINUTE)[0]).to.include(`${signer.key.name}: it does not answer at ${url}/w/add-checkpoint`)
    answer = sign
    await outside.look(15 * MINUTE)
    expect(messages(60 * MINUTE)[0]).to.include('1 of 1')
  })

  it('are asked for nothing else, wherever they lead', async () => {
    answer = async () => [307, '', { location: `${url}/elsewhere` }]
    await outside.look(0)
    expect(paths).to.deep.equal(['/w/add-checkpoint'])
    expect(messages()[0]).to.include('status 307')
  })

  it('get the key of the journal from their operator, whom the finding tells it', async () => {
    witness = await openWitness('example.com/another')
    await outside.look(0)
    const [, key] = /key of the journal: (\S+)/.exec(messages()[0]!)!
    expect(parseVerifierKey(key!)).to.deep.equal(keyOfOrigin(ORIGIN, 'plain'))
  })

  for (const [what, reply] of [
    ['a signature of another key', signedByAnother],
    ['no signature', async () => [200, '<html>\n']],
    ['more than a signature ever is', async () => [200, 'x'.repeat(1_000_000)]],
    ['a size that grows', async (body) => [409, `${parseInt(body.slice(4), 10) + 1}\n`, { 'content-type': SIZE_TYPE }]],
    ['a size that is none', async () => [409, '-1\n', { 'content-type': SIZE_TYPE }]],
  ] as [string, typeof answer][])
    it(`are not believed with ${what}`, async () => {
      answer = reply
      await outside.look(0)
      expect(signed()).to.deep.equal([])
      expect(outside.checks(0)[0]).to.include({ ok: true }).and.to.have.property('remedy')
    })

  it('know when the node was put back from an older copy, and show the head that proves it', async () => {
    await outside.look(0)
    for (const since of [0, 500]) {
      await start(200)
      await grow(since, 3)
      await outside.look(0)
      expect(left.splice(0)).to.deep.equal([ORIGIN])
    }
  })

  it('are shown no other past by such a node', async () => {
    await outside.look(0)
    await start(200)
    await grow(500, 3)
    await outside.look(0)
    expect(witness.list()[0]).to.include({ size: 310, state: 'whole' })
  })

  for (const [what, refusal] of [
    ['422', [422, '{"detail":"no JSON"}', { 'content-type': 'application/json' }]],
    ['409 of another type', [409, 'conflict']],
    ['409 with a size that nobody can prove', [409, '999999\n', { 'content-type': SIZE_TYPE }]],
  ])
    it(`do not make the node leave its journal by ${what}, and are asked again`, async () => {
      answer = async () => refusal
      const { note } = await journal.checkpoint(5)
      // A true head, and one that the node never signed.
      for (const [at, shown] of [formatNote(note), formatNote(note).replace('\n5\n', '\n5000\n')].entries()) {
        show = async () => shown
        await outside.look(at * MINUTE)
      }
      expect(left).to.deep.equal([])
      expect(messages()[0]).to.include('kairos journal renew')
      answer = sign
      await outside.look(10 * MINUTE)
      expect(signed()).to.deep.equal([[signer.key.name, 310]])
    })

  it('are understood where the type of a size has parameters or capitals', async () => {
    await witness.add(formatAddCheckpoint({ old: 0, proof: [], checkpoint: await journal.checkpoint(120) }))
    answer = async (body) => [...(await sign(body)).slice(0, 2), { 'content-type': 'Text/X.Tlog.Size; charset=utf-8' }]
    await outside.look(0)
    expect(signed()).to.deep.equal([[signer.key.name, 310]])
  })
})
