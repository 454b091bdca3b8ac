import { expect } from 'chai'
import * as fc from 'fast-check'
import { blocks, entries, fromSorted, load, root, stateOf } from '../../../consensus/cell-state/index.ts'
import { KvCell } from '../../helpers/keys/kv-cell.ts'
import { rounds, SEED } from '../../helpers/seeds.ts'

const hex = (bytes) => Buffer.from(bytes ?? []).toString('hex')
const LEASES = ['1', '2'].map((id) => id.padStart(16, '0'))
const fail = (code) => {
  throw Object.assign(new Error(code), { code })
}
const covers = ({ key, rangeEnd }, name) =>
  hex(rangeEnd) === '' ? name === hex(key) : name >= hex(key) && (hex(rangeEnd) === '00' || name < hex(rangeEnd))
const select = (keys, range) =>
  [...keys.values()].filter(({ key }) => covers(range, key)).sort((a, b) => (a.key < b.key ? -1 : 1))

/** etcd's rules in the plainest form: a whole copy of the keys for each revision. */
class Model {
  states = [new Map(), new Map()]
  events = []
  leases = new Set()
  compacted = -1

  get revision() {
    return this.states.length - 1
  }

  call(call) {
    this.keys = new Map(this.states.at(-1))
    this.pending = []
    const answer = this[call.type](call)
    if (this.pending.length > 0) this.states.push(this.keys)
    this.events.push(...this.pending)
    return answer
  }

  get now() {
    return this.revision + Number(this.pending.length > 0)
  }

  range(request) {
    const { revision, limit, sortTarget, sortOrder, minModRevision, maxCreateRevision } = request
    if (revision > this.revision) fail('E_KV_FUTURE_REVISION')
    if (revision > 0 && revision < this.compacted) fail('E_KV_COMPACTED')
    const all = select(revision > 0 ? this.states[revision] : this.keys, request)
    const field = { create: 'createRevision', mod: 'modRevision' }[sortTarget] ?? sortTarget
    const sign = sortOrder === 'descend' ? -1 : 1
    const most = limit || Infinity
    // Without an order or a filter, etcd reads one key more than the limit and sorts only those.
    const isCutFirst = sortOrder === 'none' && !minModRevision && !maxCreateRevision
    const kvs = (isCutFirst ? all.slice(0, most + 1) : all)
      .filter(
        (kv) => kv.modRevision >= minModRevision && (!maxCreateRevision || kv.createRevision <= maxCreateRevision),
      )
      .sort((a, b) => sign * (Number(a[field] > b[field]) - Number(a[field] < b[field])))
    return { type: 'range', revision: this.now, count: all.length, more: kvs.length > most, kvs: kvs.slice(0, most) }
  }

  put({ key, value, lease, ignoreValue }) {
    const old = this.keys.get(hex(key))
    if (ignoreValue && !old) fail('E_KV_KEY_NOT_FOUND')
    if (lease && !this.leases.has(lease)) fail('E_KV_LEASE_NOT_FOUND')
    const modRevision = this.revision + 1
    const counters = { createRevision: old?.createRevision ?? modRevision, version: (old?.version ?? 0) + 1 }
    const kv = {
      key: hex(key),
      value: ignoreValue ? old.value : hex(value),
      modRevision,
      lease,
      expires: 0,
      ...counters,
    }
    this.keys.set(kv.key, kv)
    this.pending.push({ type: 'put', kv, ...(old && { prevKv: old }) })
    return { type: 'put', revision: this.now, ...(old && { prevKv: old }) }
  }

  remove(prevKvs) {
    const empty = { value: '', createRevision: 0, version: 0, lease: '', expires: 0 }
    for (const prevKv of prevKvs) {
      this.keys.delete(prevKv.key)
      this.pending.push({ type: 'delete', kv: { ...empty, key: prevKv.key, modRevision: this.revision + 1 }, prevKv })
    }
    return prevKvs
  }

  deleteRange(request) {
    const prevKvs = this.remove(select(this.keys, request))
    return { type: 'deleteRange', revision: this.now, deleted: prevKvs.length, prevKvs }
  }

  holds(compare) {
    const found = select(this.states.at(-1), compare)
    if (found.length === 0 && compare.target === 'value') return false
    return (found.length > 0 ? found : [{ version: 0, createRevision: 0, modRevision: 0 }]).every((kv) => {
      const a = kv[{ create: 'createRevision', mod: 'modRevision' }[compare.target] ?? compare.target]
      const b = compare.number ?? hex(compare.value)
      return { equal: a === b, notEqual: a !== b, greater: a > b, less: a < b }[compare.result]
    })
  }

  txn({ compare, success, failure }) {
    const succeeded = compare.every((one) => this.holds(one))
    const responses = (succeeded ? success : failure).map((one) => this[one.type](one))
    return { type: 'txn', revision: this.now, succeeded, responses }
  }

  compact({ revision }) {
    if (revision <= this.compacted) fail('E_KV_COMPACTED')
    if (revision > this.revision) fail('E_KV_FUTURE_REVISION')
    this.compacted = revision
    return { revision: this.now }
  }

  grant({ id, ttl }) {
    if (this.leases.has(id)) fail('E_KV_LEASE_EXISTS')
    this.leases.add(id)
    return { revision: this.now, id, ttl, grantedTtl: ttl, keys: [] }
  }

  revoke({ id }) {
    if (!this.leases.delete(id)) fail('E_KV_LEASE_NOT_FOUND')
    this.remove(select(this.keys, ALL).filter(({ lease }) => lease === id))
    return { revision: this.now }
  }
}

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }
const of = (type, fields) => fc.record({ type: fc.constant(type), ...fields }, { noNullPrototype: true })
const oneOf = fc.constantFrom
const key = fc
  .array(oneOf(0, 0x21, 0x61, 0x7e, 0xff), { minLength: 1, maxLength: 2 })
  .map((list) => Uint8Array.from(list))
const keys = { key, rangeEnd: fc.oneof(fc.constant(undefined), fc.constant(ALL.rangeEnd), key) }
const value = fc.tuple(oneOf(0, 1, 1, 1, 1, 1, 1, 513, 4097), fc.nat(3)).map(([size, byte]) => Buffer.alloc(size, byte))
const revision = fc.oneof(fc.constant(0), fc.nat(20))
const result = oneOf('equal', 'notEqual', 'greater', 'less')
const compare = fc.oneof(
  fc.record({ ...keys, result, target: oneOf('version', 'create', 'mod'), number: revision }),
  fc.record({ ...keys, result, target: oneOf('value'), value }),
)
const prevKv = oneOf(true)
const range = of('range', {
  ...keys,
  revision,
  limit: fc.nat(3),
  sortTarget: oneOf('key', 'version', 'create', 'mod', 'value'),
  sortOrder: oneOf('none', 'ascend', 'descend'),
  minModRevision: revision,
  maxCreateRevision: revision,
})
const put = of('put', { key, value, lease: oneOf('', '', '', ...LEASES), prevKv })
const keep = of('put', { key, lease: oneOf(''), ignoreValue: oneOf(true), prevKv })
const simple = fc.oneof(range, range, put, put, put, put, keep, of('deleteRange', { ...keys, prevKv }))
const few = (item) => fc.array(item, { maxLength: 3 })
const txnOf = (item) => of('txn', { compare: few(compare), success: few(item), failure: few(item) })
const rare = fc.oneof(
  of('compact', { revision }),
  of('grant', { id: oneOf(...LEASES), ttl: oneOf(60) }),
  of('revoke', { id: oneOf(...LEASES) }),
  of('snapshot', {}),
  of('sweep', {}),
)
const call = fc.oneof(simple, simple, simple, txnOf(fc.oneof(simple, simple, txnOf(simple))), rare)
const calls = fc.array(call, { minLength: 40, maxLength: 80 })
const writing = (txn) => ({
  ...txn,
  failure: [...txn.failure, { type: 'deleteRange', key: Uint8Array.of(1), prevKv: true }],
})
/** These take the same path to the log, so they reach it in the order in which they were made. */
const together = of('together', {
  calls: fc.array(fc.oneof(put, keep, txnOf(simple).map(writing)), { minLength: 2, maxLength: 8 }),
})
const steps = fc
  .tuple(calls, fc.array(fc.tuple(fc.nat(40), together), { maxLength: 6 }))
  .map(([calls, groups]) => groups.reduce((all, [at, group]) => all.toSpliced(at, 0, group), calls))
const setting = fc.record({
  repeats: fc.boolean(),
  version: oneOf(5, 6, 6, 6),
  deletedAtOnce: oneOf(1, 1, 2, undefined),
})

function plain(item) {
  if (item instanceof Uint8Array) return hex(item)
  if (Array.isArray(item)) return item.map(plain)
  return typeof item === 'object' ? Object.fromEntries(Object.entries(item).map(([k, v]) => [k, plain(v)])) : item
}

async function outcome(run) {
  try {
    return plain(await run())
  } catch (error) {
    return error.code ?? Promise.reject(error)
  }
}

async function eventsUntil(watch, revision) {
  const events = []
  watch.requestProgress()
  for (;;) {
    const { value: response } = await watch.responses.next()
    events.push(...response.events)
    if (response.events.length === 0 && response.revision === revision) return plain(events)
  }
}

async function installOwnSnapshot(cell) {
  const stored = new Map(Array.from(blocks(cell.tree), ({ cid, bytes }) => [`${cid}`, bytes]))
  const tree = await load(root(cell.tree), async (cid) => stored.get(`${cid}`))
  expect(`${root(fromSorted(entries(tree)))}`).to.equal(`${root(cell.tree)}`)
  cell.install(stateOf(tree))
}

describe('keys, against a model of etcd', () => {
  it('gives the same answers, revisions and watch events, with shared and retried commands, hidden keys and snapshots', async () => {
    const property = fc.property(steps, fc.record(keys), setting, async (calls, watched, setting) => {
      const [cell, model] = [Object.assign(new KvCell(setting), setting), new Model()]
      const watch = (request) => cell.store.watch({ ...request, prevKv: true }, new AbortController().signal)
      const live = watch(watched)
      await live.responses.next()
      const received = []
      for (const call of calls) {
        // A watcher reads the deletion of hidden keys from history, so it must not be left behind a compaction.
        if (call.type === 'compact') received.push(...(await eventsUntil(live, model.revision)))
        if (call.type === 'snapshot') await installOwnSnapshot(cell).then(() => cell.maintain())
        else if (call.type === 'sweep') await cell.store.call(call)
        else {
          const group = call.calls ?? [call]
          const answers = await Promise.all(group.map((one) => outcome(() => cell.store.call(one))))
          for (const [at, actual] of answers.entries())
            if (actual !== 'E_KV_DUPLICATE_KEY')
              expect(actual).to.deep.equal(await outcome(() => model.call(group[at])))
          expect(cell.store.view.meta.keys).to.equal(model.states.at(-1).size)
        }
      }
      const seen = model.events.filter(({ kv }) => covers(watched, kv.key))
      expect([...received, ...(await eventsUntil(live, model.revision))]).to.deep.equal(seen)
      const kept = model.events
        .filter(({ kv }) => kv.modRevision >= model.compacted)
        .map(({ type, kv, ...rest }) => ({ type, kv, ...(kv.modRevision > model.compacted && rest) }))
      // History is the same before and after the hidden keys are swept.
      for (let pass = 0; pass < 2; pass++) {
        const late = watch({ ...ALL, startRevision: Math.max(1, model.compacted) })
        await late.responses.next()
        expect(await eventsUntil(late, model.revision)).to.deep.equal(kept)
        await cell.maintain()
      }
      expect(cell.store.view.meta.hidden).to.equal(undefined)
      const present = [...model.states.at(-1).values()]
      const bytes = present.reduce((sum, kv) => sum + (kv.key.length + kv.value.length) / 2, 0)
      expect(cell.store.view.meta).to.include({ keys: present.length, bytes, events: kept.length })
    })
    await fc.assert(property, { seed: SEED, numRuns: rounds(25, 2) })
  })
})
