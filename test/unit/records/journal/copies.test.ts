import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import type { UntimedEntry } from '../../../../node/records/journal/entries.ts'
import { provedHead } from '../../../../node/records/journal/head-answer.ts'
import type { Journal } from '../../../../node/records/journal/journal.ts'
import { originOf } from '../../../../node/records/journal/origin.ts'
import { entriesFrom as entriesFromIndex } from '../../../../node/records/journal/reader.ts'
import { JournalCopies } from '../../../../node/records/journal/copies.ts'
import { openDatabase, type Database } from '../../../../node/base/storage/database.ts'
import { createLog } from '../../../../node/base/telemetry/log.ts'
import { networkOf } from '../../../helpers/network/callee.ts'
import type { Verdict } from '../../../../protocols/shared/verdict.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { journalOf, MESH, showJournal } from '../../../helpers/sensing/journal-host.ts'
import { connect, startLibp2p, until, type TestLibp2p } from '../../../helpers/network/libp2p-pair.ts'
import { entriesFrom } from './entries.ts'

const HONEST = entriesFrom(7, 400)
const AFTER = entriesFrom(8, 20, HONEST.at(-1)!.t)

/** What a node shows after its first 400 entries were checked, and whether a witness can see in it that it lies. */
const TAMPERED: [what: string, entries: () => typeof HONEST, isRewritten: boolean][] = [
  ['more entries', () => [...HONEST, ...AFTER], false],
  ['a changed entry', () => [...HONEST.with(100, { ...HONEST[100]!, t: HONEST[100]!.t + 1 }), ...AFTER], true],
  ['a dropped entry', () => [...HONEST.toSpliced(100, 1), ...AFTER], true],
  ['two entries in another order', () => [...HONEST.with(10, HONEST[11]!).with(11, HONEST[10]!), ...AFTER], true],
  ['a forged entry among the old ones', () => [...HONEST.toSpliced(50, 0, HONEST[50]!), ...AFTER], true],
  ['a tail that was cut', () => HONEST.slice(0, 300), true],
  ['a cut tail with others in its place', () => [...HONEST.slice(0, 390), ...AFTER], true],
  ['another history of the same length', () => [...entriesFrom(9, 400)], true],
  ['time that goes back', () => [...HONEST, ...HONEST.slice(0, 5)], true],
]

describe('a witness of journals', () => {
  let [node, witness]: TestLibp2p[] = []
  let key: Ed25519PrivateKey
  let directory: string
  let database: Database
  let shown: Journal
  let told: any[]
  let said: UntimedEntry[]
  let judged: Verdict[]
  let watching: JournalCopies
  let init: ConstructorParameters<typeof JournalCopies>[0]
  const revoked = new Set<string>()

  const shownBy = (entries: typeof HONEST, privateKey = key): Promise<Journal> =>
    journalOf(node!.peerId.toString(), privateKey, entries)

  beforeEach(async () => {
    key = await generateKeyPair('Ed25519')
    node = await startLibp2p({ privateKey: key })
    witness = await startLibp2p()
    ;[told, said, judged] = [[], [], []]
    shown = await shownBy(HONEST)
    await showJournal(
      node,
      () => shown,
      (request) => told.push(request),
    )
    await connect(witness, node)
    directory = await mkdtemp(join(tmpdir(), 'kairos-witness-'))
    database = await openDatabase(directory, { onFatal: (error) => expect.fail(error.message) })
    const own = await generateKeyPair('Ed25519')
    init = {
      network: networkOf(witness),
      meshId: MESH,
      origin: originOf(MESH, witness.peerId.toString()),
      isWitness: true,
      keptFrom: () => 0,
      sign: (message) => own.sign(message),
      database,
      peers: () => [node!.peerId],
      nameOf: () => 'node',
      say: (entry) => void said.push(entry),
      judge: (_peer, verdict) => void judged.push(verdict),
      log: createLog({ level: 'silent', format: 'text' }).forComponent('witness'),
      lookMs: 10,
      maxJournals: 2,
      membership: {
        limitOf: () => undefined,
        self: { cell: 'alpha' },
        member: () => ({ cell: 'beta' }),
        isRevoked: (peerId, cell) => cell === 'beta' && revoked.has(peerId),
      },
    }
    watching = new JournalCopies(init)
    await watching.start()
    await until(() => told.some((one) => one.type === 'cosigned' && one.size === HONEST.length))
  })
  afterEach(async () => {
    await watching.stop()
    await database.close()
    await Promise.all([node!.stop(), witness!.stop()])
    await rm(directory, { recursive: true })
  })

  inFull.it('notices that a journal was left, also if the next one was still empty at its first look', async () => {
    const { origin } = shown
    shown = await journalOf(node!.peerId.toString(), key, [], 1)
    await until(() => told.some(({ size }) => size === 0))
    shown.say({ kind: 'seen', origin, size: HONEST.length, root: new Uint8Array(32) })
    await until(() => watching.rows().some((row) => row.origin === origin && row.contradicted !== undefined))
  })

  inFull.it('does not store an unchanged head again before it stops', async () => {
    const stored = async () =>
      JSON.parse(String(Buffer.from((await database.sublevel('witnessed').get(shown.origin))!)))
    const first = await stored()
    await until(() => told.length > 4)
    expect(await stored()).to.deep.equal(first)
    await watching.stop()
    expect((await stored()).checkedAt).to.be.above(first.checkedAt)
  })

  it('accuses nobody after a crash between storing the first entries of a journal and its head', async () => {
    await watching.stop()
    await database.sublevel('witnessed').del(shown.origin)
    shown = await shownBy([...HONEST, ...AFTER])
    watching = new JournalCopies(init)
    await watching.start()
    await watching.visit(node!.peerId)
    expect(watching.rows().map(({ size, state }) => [size, state])).to.deep.equal([[420, 'whole']])
  })

  it('appends the entries of a visitor once, although a polling round checks it at the same time', async () => {
    shown = await shownBy([...HONEST, ...AFTER])
    await Promise.all([watching.visit(node!.peerId), watching.visit(node!.peerId)])
    await watching.visit(node!.peerId)
    expect(watching.rows().map(({ size, state }) => [size, state])).to.deep.equal([[420, 'whole']])
  })

  for (const [what, entries, isRewritten] of TAMPERED) {
    it(`${isRewritten ? 'finds' : 'takes'} ${what}`, async () => {
      shown = await shownBy(entries())
      const size = entries().length
      await until(() =>
        told.some((one) => (isRewritten ? one.type === 'known' : one.type === 'cosigned' && one.size === size)),
      )
      expect(watching.rows().map(({ state }) => state)).to.deep.equal([isRewritten ? 'rewritten' : 'whole'])
      expect(said.some((entry) => entry.kind === 'event' && entry.type === 'journal.conflict')).to.equal(isRewritten)
      // It is the last head that was whole, and the node's own word.
      if (isRewritten)
        expect(told.findLast(({ type }) => type === 'known'))
          .to.have.property('checkpoint')
          .that.includes(`\n${HONEST.length}\n`)
    })
  }

  inFull.it('takes the hashes of entries that are not kept any more, and the others whole', async () => {
    const more = entriesFrom(8, 5_000, HONEST.at(-1)!.t)
    const journal = await shownBy([...HONEST, ...more])
    await journal.store.prune(more[3_000]!.t)
    shown = journal
    const size = HONEST.length + more.length
    await until(() => told.some((one) => one.type === 'cosigned' && one.size === size))
    const copy = watching.copyOf(node!.peerId.toString())!
    expect(copy.store.root()).to.deep.equal(journal.store.root())
    const indexes: number[] = []
    for await (const [index] of entriesFromIndex(copy.store, 0)) indexes.push(index)
    const kept = [...Array(size).keys()].filter((index) => index < 256 || index >= journal.store.first)
    expect(indexes).to.deep.equal(kept)
  })

  inFull.it('does not count the journals of revoked nodes, and keeps the newest of them', async () => {
    for (let count = 0; count < 4; count++) {
      const privateKey = await generateKeyPair('Ed25519')
      const visitor = await startLibp2p({ privateKey })
      const journal = await journalOf(visitor.peerId.toString(), privateKey, AFTER)
      await showJournal(
        visitor,
        () => journal,
        () => undefined,
      )
      await connect(witness, visitor)
      await watching.visit(visitor.peerId)
      await visitor.stop()
      expect(watching.isFull).to.equal(true)
      revoked.add(visitor.peerId.toString())
    }
    expect([...revoked].map((peerId) => watching.copyOf(peerId)?.store.size)).to.deep.equal([undefined, 20, 20, 20])
  })

  for (const [what, entries, isRewritten] of TAMPERED.slice(0, -1))
    it(`${isRewritten ? 'finds' : 'takes'} ${what} in another cell, from proofs alone and after a restart`, async () => {
      const privateKey = await generateKeyPair('Ed25519')
      const other = await startLibp2p({ privateKey })
      const peerId = other.peerId.toString()
      let journal = await journalOf(peerId, privateKey, HONEST)
      await showJournal(
        other,
        () => journal,
        () => undefined,
        false,
      )
      await connect(witness, other)
      await watching.visit(other.peerId)
      await watching.stop()
      watching = new JournalCopies(init)
      await watching.start()
      journal = await journalOf(peerId, privateKey, entries())
      await watching.visit(other.peerId)
      await other.stop()
      const row = watching.rows().find((one) => one.peerId === peerId)
      expect(row).to.include(isRewritten ? { state: 'rewritten', size: 400 } : { state: 'whole', size: 420 })
      expect(watching.copyOf(peerId)).to.equal(undefined)
      expect(watching.list().map(({ origin }) => origin)).to.deep.equal([shown.origin])
    })

  it('gets no proof from a size whose root it does not know', async () => {
    expect((await provedHead(shown, { from: 7, root: new Uint8Array(32) })).proof).to.deep.equal([])
  })

  it('takes no head of another signer', async () => {
    shown = await shownBy([...HONEST, ...AFTER], await generateKeyPair('Ed25519'))
    await until(() => judged.length > 0)
    expect(judged[0]).to.deep.equal({ kind: 'reject', code: 'E_JOURNAL_LIE' })
    expect(watching.rows().map(({ size, state }) => [size, state])).to.deep.equal([[HONEST.length, 'whole']])
  })
})
