import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { callEntry, splitSubject } from '../../../../node/records/journal/call-entry.ts'
import { entryCodec } from '../../../../node/records/journal/entries.ts'
import { Journal } from '../../../../node/records/journal/journal.ts'
import { Observer } from '../../../../node/records/journal/observing/observer.ts'
import { keyOf } from '../../../../node/records/journal/rows.ts'
import { JournalStore } from '../../../../node/records/journal/store.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'

const EVERY_MS = 600_000
const PHASE = { kind: 'phase', emissary: null, master: null, nEff: 0, collapsed: false, height: 9 }
const phase = (own = null) => ({ ...PHASE, own, mesh: [0, 0], meshCollapsed: false, reporting: 0 })

async function observed() {
  const [rows, meta, privateKey] = [new MemorySublevel(), new MemorySublevel(), await generateKeyPair('Ed25519')]
  const clock = { time: Date.UTC(2027, 0), now: () => clock.time }
  const store = await JournalStore.open(rows)
  const journal = new Journal({
    store,
    privateKey,
    origin: 'own',
    now: clock.now,
    keptFrom: () => 0,
    onFatal: expect.fail,
  })
  const signed = []
  const node = {
    clock,
    config: { witnessing: { enabled: true, layers: ['meso', 'meta'] }, memory: { witness_logs: true } },
    chain: { isCurrent: false },
    membership: { self: {}, recall: () => undefined, isRevoked: (peerId) => peerId === 'removed' },
    network: {},
    log: { forComponent: () => ({ error() {} }) },
  }
  const cosignatures = { listSigned: () => signed, rows: () => signed }
  const observer = new Observer(node, { journal, cosignatures, database: { sublevel: () => meta } }, EVERY_MS)
  const after = (ms, entry) => {
    clock.time += ms
    journal.say(entry)
  }
  return { rows, store, clock, signed, observer, after }
}

describe('a node that observes its journal', () => {
  it('adds less than 5 % to an idle journal', async () => {
    const { store, observer, after } = await observed()
    for (let step = 0; step < 144; step++) {
      after(EVERY_MS, phase())
      expect((await observer.observe()).problems).to.eql([])
    }
    const bytes = { phase: 0, event: 0 }
    for (const entry of await store.read(0)) bytes[entryCodec.decode(entry).kind] += entry.length
    expect(bytes.event / bytes.phase).to.be.within(0.005, 0.05)
  })

  it('finds an entry that changes on the disk while it runs, also after it has observed that entry', async () => {
    const { rows, observer, after } = await observed()
    for (let step = 0; step < 300; step++) after(1000, phase())
    expect((await observer.observe()).observation).to.include({ index: 300 })
    const bundle = Buffer.from(await rows.get(keyOf('b', 0)))
    bundle[bundle.length - 1] ^= 1
    await rows.put(keyOf('b', 0), bundle)
    const { problems, observation } = await observer.observe()
    expect(problems).to.eql([{ kind: 'damaged', text: 'entry 255 is not the one that this node signed' }])
    expect([observation.index, observer.checks()[0].ok]).to.eql([301, false])
  })

  it('takes no pruned entry for damage', async () => {
    const { store, observer, after } = await observed()
    for (const count of [100, 700]) {
      for (let step = 0; step < count; step++) after(1000, phase())
      if (store.size === 0) await observer.observe()
    }
    await observer.running.journal.settled()
    await store.pruneTo(600)
    expect((await observer.observe()).problems).to.eql([])
  })

  it('excuses no unreadable bundle after a prune has failed', async () => {
    const { rows, store, observer, after } = await observed()
    for (let step = 0; step < 300; step++) after(1000, phase())
    await observer.observe()
    rows.batch = () => Promise.reject(new Error('the disk is full'))
    expect(await store.pruneTo(299).catch(String)).to.include('the disk is full')
    delete rows.batch
    await rows.put(keyOf('b', 0), Buffer.of())
    expect((await observer.observe()).problems).to.eql([
      { kind: 'damaged', text: 'the entries 0 to 255 cannot all be read' },
    ])
  })

  it('finds a stalled witness and a gap in its signal, and counts a stop as downtime only', async () => {
    const { clock, signed, observer, after } = await observed()
    signed.push(['eye', clock.time], ['removed', clock.time])
    after(0, phase([1, 0]))
    after(10_000, { kind: 'event', type: 'node', data: { state: 'stopped' } })
    after(3 * EVERY_MS, phase())
    after(10_000, phase([1, 0]))
    const before = await observer.observe()
    expect(before).to.include({ upSeconds: 20, spanSeconds: 1820 })
    expect(before.problems.map(({ text }) => text)).to.eql([
      'the witness eye has not signed since 2027-01-01T00:00:00.000Z',
    ])
    after(10_000, phase())
    expect((await observer.observe()).problems[1].text).to.equal('its signal had a gap after 2027-01-01T00:30:20.000Z')
  })
})

describe('the state of a call', () => {
  const state = { source: 'clocks', before: null, after: 0.5, epoch: 214 }
  const stored = (subject, given) => callEntry({ method: 'POST', path: '/a', caller: 'owner', subject }, given).subject

  it('is read back from the subject, which cannot imitate it', () => {
    const forged = 'x [sensor 1.00 1.00 epoch 1]'
    for (const subject of [null, 'notes', forged, `${forged}[caller thief]`]) {
      expect(splitSubject(stored(subject, state))).to.eql({ subject, caller: 'owner', state })
      expect(splitSubject(stored(subject, undefined))).to.eql({ subject, caller: 'owner' })
    }
  })
})
