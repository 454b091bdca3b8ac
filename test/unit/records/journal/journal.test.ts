import { mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { parseCheckpoint } from '../../../../consensus/tlog/index.ts'
import { headAnswer } from '../../../../node/records/journal/head-answer.ts'
import { Journal } from '../../../../node/records/journal/journal.ts'
import { JournalStore } from '../../../../node/records/journal/store.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'

describe('a journal whose disk is full', () => {
  it('fails once, though its node then says that it stops', async () => {
    const rows = new MemorySublevel()
    const store = await JournalStore.open(rows)
    rows.batch = () => Promise.reject(new Error('no space left'))
    const say = (state: string): void => journal.say({ kind: 'event', type: 'node', data: { state } })
    let failures = 0
    const onFatal = (): void => {
      failures += 1
      setImmediate(say, 'failed')
    }
    const privateKey = await generateKeyPair('Ed25519')
    const journal = new Journal({ store, privateKey, origin: 'full', now: Date.now, keptFrom: () => 0, onFatal })
    say('started')
    await journal.settled()
    for (let turns = 0; turns < 10; turns++) await turn()
    expect(failures).to.equal(1)
  })
})

describe('a journal that is spoken to all the time', () => {
  it('has what was said before it was asked, and does not wait for the rest', async () => {
    const store = await JournalStore.open(new MemorySublevel())
    const privateKey = await generateKeyPair('Ed25519')
    const onFatal = (error: unknown): never => {
      throw error
    }
    const journal = new Journal({ store, privateKey, origin: 'busy', now: Date.now, keptFrom: () => 0, onFatal })
    let isBusy = true
    const talk = async (): Promise<void> => {
      for (; isBusy; await turn()) journal.say({ kind: 'event', type: 'node', data: {} })
    }
    const talking = talk()
    for (let asked = 1; asked <= 20; asked++) {
      const said = store.size + journal.waiting
      await journal.settled()
      expect(store.size).to.be.at.least(said)
    }
    isBusy = false
    await talking
    await journal.settled()
    expect(journal.waiting).to.equal(0)
  })
})

describe('a journal that drops old entries', () => {
  it('writes what is said meanwhile', async () => {
    const store = await JournalStore.open(new MemorySublevel())
    const privateKey = await generateKeyPair('Ed25519')
    const onFatal = (error: unknown) => expect.fail(String(error))
    const journal = new Journal({ store, privateKey, origin: 'old', now: Date.now, keptFrom: () => 1, onFatal })
    const say = (): void => journal.say({ kind: 'event', type: 'node', data: {} })
    store.prune = async () => say()
    say()
    await journal.settled()
    await journal.settled()
    expect(store.size).to.equal(2)
  })
})

describe('a journal that is closed while it is spoken to', () => {
  it('has all that was said before, and writes nothing afterwards', async () => {
    const rows = new MemorySublevel()
    const store = await JournalStore.open(rows)
    const privateKey = await generateKeyPair('Ed25519')
    const failures = []
    const onFatal = (error) => failures.push(error)
    const journal = new Journal({ store, privateKey, origin: 'closed', now: Date.now, keptFrom: () => 0, onFatal })
    const say = () => journal.say({ kind: 'event', type: 'node', data: {} })
    say()
    const closed = journal.close()
    say()
    await closed
    rows.batch = () => Promise.reject(new Error('the database is closed'))
    say()
    await journal.settled()
    expect([store.size, failures]).to.deep.equal([1, []])
  })
})

describe('a journal with periodic entries', () => {
  const entry = { kind: 'event', type: 'node', data: {} } as const
  let rows: MemorySublevel
  let journal: Journal
  const pass = async (ms: number): Promise<void> => {
    mock.timers.tick(ms)
    for (let turns = 0; turns < 5; turns++) await turn()
  }

  beforeEach(async () => {
    const [store, privateKey] = [
      await JournalStore.open((rows = new MemorySublevel())),
      await generateKeyPair('Ed25519'),
    ]
    const onFatal = (error: unknown) => expect.fail(String(error))
    journal = new Journal({ store, privateKey, origin: 'quiet', now: Date.now, keptFrom: () => 0, onFatal })
    mock.timers.enable({ apis: ['setTimeout'] })
  })
  afterEach(async () => {
    await journal.close()
    mock.timers.reset()
  })

  it('writes them together, and keeps none back for much longer than five minutes', async () => {
    for (let said = 0; said < 600; said++) {
      journal.say(entry, true)
      await pass(9950)
      await pass(50)
      await pass(50)
      expect(journal.waiting).to.be.at.most(30)
    }
    expect(rows.batches).to.be.within(19, 24)
  })

  it('writes an event as promptly as ever, after the entries that wait', async () => {
    journal.say(entry, true)
    await pass(60_000)
    journal.say(entry)
    await pass(0)
    await pass(50)
    expect(journal.store.size).to.equal(2)
  })

  it('signs and sends only a head that a power cut leaves on the disk', async () => {
    journal.say(entry)
    await journal.settled()
    for (let said = 0; said < 5; said++) journal.say(entry, true)
    await pass(60_000)
    const answer = await headAnswer(journal, undefined, 0)
    const [head, disk] = [parseCheckpoint(answer.checkpoint)!, await JournalStore.open(rows)]
    expect([head.size, disk.size, answer.entries.length]).to.deep.equal([1, 1, 1])
    expect(Buffer.compare(head.root, disk.root())).to.equal(0)
    expect(await journal.checkpoint(2).catch(({ code }) => code)).to.equal('E_JOURNAL_EMPTY')
    await journal.close()
    expect((await JournalStore.open(rows)).size).to.equal(6)
  })
})
