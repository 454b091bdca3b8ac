import { randomBytes } from 'node:crypto'
import { setImmediate as turn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { entries, get, nextGeneration, pathTo, root, set, size } from '../../../../../consensus/cell-state/index.ts'
import * as kv from '../../../../../consensus/kv/index.ts'
import { META_KEY } from '../../../../../consensus/kv/view.ts'
import { resourceOf } from '../../../../../node/extras/state/kv/rights.ts'
import { checkRoom } from '../../../../../node/extras/state/kv/room.ts'
import { prove, verify } from '../../../../../node/extras/state/kv/shared-keys.ts'
import { KEY } from '../../../../../consensus/cell-state/records.ts'
import { encode } from '../../../../../protocols/shared/dag-cbor.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { KvCell } from '../../../../helpers/keys/kv-cell.ts'

setFlagsFromString('--expose-gc')
const gc = runInNewContext('gc') as () => void
const b = (text) => Buffer.from(text)
const LEASE = '00000000000000aa'
const PEER = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'

describe('the store of keys', () => {
  let cell: KvCell
  const call = (request, subject?) => cell.store.call(request, subject)
  const putting = (key, value = 'v', more = {}) => ({ type: 'put', key: b(key), value: b(value), ...more })
  const put = (...args) => call(putting(...args))
  const txn = (success, failure = []) => ({ type: 'txn', compare: [], success, failure })
  const valueOf = async (key, revision?) => {
    const [found] = (await call({ type: 'range', key: b(key), revision })).kvs
    return found && Buffer.from(found.value).toString()
  }
  const codeOf = (work) => work.then(() => 'ok').catch(({ code }) => code)
  const watch = async (request = {}) => {
    const { responses } = cell.store.watch({ ...kv.prefixRange(b('')), ...request }, new AbortController().signal)
    await responses.next()
    return async () => (await responses.next()).value
  }
  const setCounters = (counters) =>
    cell.install({ ...cell.state, tree: set(cell.tree, META_KEY, encode({ ...cell.store.view.meta, ...counters })) })
  beforeEach(() => (cell = new KvCell()))

  it('keeps the state root of a cell in which keys are only read and watched', async () => {
    const before = `${root(cell.tree)}`
    await Promise.all([valueOf('a'), call(txn([])), call({ type: 'leases' }), call({ type: 'status' }), watch()])
    await cell.maintain()
    expect(`${root(cell.tree)}`).to.equal(before)
  })

  it('leaves no trace in the state until a request changes something', async () => {
    await call({ type: 'deleteRange', key: b('a') })
    await codeOf(put('a', 'v', { lease: LEASE }))
    await cell.maintain()
    expect([...entries(cell.tree)].filter(([key]) => /^(~|feature)/.test(key))).to.deep.equal([])
  })

  it('shows no key or value in the proof of another entry, and does not count against the rest of the state', async () => {
    for (let n = 0; n < 100; n++) await put(`secret${n}`, 'secret')
    for (const key of ['meta/applied', 'zzz'])
      expect(`${Buffer.concat(pathTo(cell.tree, key))}`).not.to.include('secret')
    expect(size(cell.tree)).to.equal([...entries(cell.tree)].filter(([key]) => key < '~').length)
  })

  it('keeps the root, but not the keys, in the state that it remembers for a checkpoint', async () => {
    await put('a')
    cell.state = { ...cell.state, applied: { ...cell.state.applied, index: 4095 } }
    await put('b')
    const [{ tree }] = cell.state.marks
    expect([`${root(tree)}`, get(tree, META_KEY)]).to.deep.equal([`${root(cell.tree)}`, undefined])
  })

  it('takes the largest key and value, and frees their space after a deletion and a compaction', async () => {
    const [key, value] = [Buffer.alloc(1024, 0xff), randomBytes(kv.MAX_VALUE_BYTES)]
    await call({ type: 'put', key, value })
    const { prevKvs } = await call({ type: 'deleteRange', key, prevKv: true })
    expect(value.equals(prevKvs[0].value)).to.equal(true)
    await call({ type: 'compact', revision: (await put('a')).revision })
    await cell.maintain()
    expect([...entries(cell.tree, { prefix: '~' })]).to.have.length(4)
  })

  it('refuses requests past the limits before it proposes them', async () => {
    const many = (count) => Array.from({ length: count }, (_, n) => putting(`k${n}`))
    const nested = (depth) => (depth === 0 ? putting('a') : txn([nested(depth - 1)]))
    const half = 'x'.repeat(820_000)
    const refused = [
      [putting(''), 'E_KV_EMPTY_KEY'],
      [putting('k'.repeat(1025)), 'E_KV_TOO_LARGE'],
      [putting('a', 'x'.repeat(kv.MAX_VALUE_BYTES + 1)), 'E_KV_TOO_LARGE'],
      [txn([putting('a', half), putting('b', half)]), 'E_KV_TOO_LARGE'],
      [txn(many(129)), 'E_KV_TOO_MANY_OPERATIONS'],
      [nested(8), 'E_KV_TOO_MANY_OPERATIONS'],
      [txn([putting('a'), txn([], [putting('a')])]), 'E_KV_DUPLICATE_KEY'],
      [txn([putting('a'), { type: 'deleteRange', ...kv.prefixRange(b('a')) }]), 'E_KV_DUPLICATE_KEY'],
      [putting('a', 'v', { ignoreValue: true }), 'E_KV_VALUE_PROVIDED'],
    ]
    for (const [request, code] of refused) expect(await codeOf(call(request))).to.equal(code)
    expect(cell.applied).to.equal(0)
    for (const request of [txn(many(128)), nested(7), txn([putting('a')], [putting('a')])]) await call(request)
  })

  it('accepts only deletions and puts that need no room when it is full', async () => {
    await put('a', 'long')
    setCounters({ keys: kv.MAX_KEYS, bytes: kv.MAX_STORE_BYTES })
    const results = [await codeOf(put('b')), await codeOf(put('a', 'longer')), await codeOf(put('a', 'tiny'))]
    expect(results).to.deep.equal(['E_KV_FULL', 'E_KV_FULL', 'ok'])
    await call({ type: 'deleteRange', key: b('a') })
    await put('b')
  })

  inFull.it(
    'holds 16,384 keys in one lease, compares at most 32,768, and deletes more only when all members can',
    async function () {
      this.timeout(120_000)
      await call({ type: 'grant', id: LEASE, ttl: 10 })
      for (let high = 0; high < 128; high++)
        await call(txn(Array.from({ length: 128 }, (_, low) => putting(`k${high}/${low}`, '', { lease: LEASE }))))
      expect(await codeOf(put('k', '', { lease: LEASE }))).to.equal('E_KV_TOO_MANY_KEYS')
      const { revision } = await put('k')
      const all = kv.prefixRange(b('k'))
      const compare = { ...all, target: 'version', result: 'equal', number: 1 }
      expect(await codeOf(call({ ...txn([]), compare: [compare, compare] }))).to.equal('E_KV_TOO_MANY_KEYS')
      const full = cell.state
      await call({ type: 'revoke', id: LEASE })
      expect(cell.store.status()).to.include({ revision: revision + 1, keys: 1, leases: 0 })

      cell = new KvCell()
      cell.install(full)
      const [next, nextOther] = [await watch(), await watch({ key: b('other'), rangeEnd: undefined })]
      expect(await call({ type: 'deleteRange', ...all })).to.include({ deleted: 16_385, revision: revision + 1 })
      await put('k64/64', 'again')
      await put('other')
      expect((await call({ type: 'range', ...all })).kvs.map(({ version }) => version)).to.deep.equal([1])
      expect((await call({ type: 'timeToLive', id: LEASE, keys: true })).keys).to.deep.equal([])
      const [{ events }] = await Promise.all([next(), cell.maintain()])
      expect(events.filter((event) => event.kv.modRevision === revision + 1)).to.have.length(16_385)
      expect((await nextOther()).events).to.have.length(1)
      expect(cell.store.status()).to.include({ revision: revision + 3, keys: 2, bytes: 17 })
    },
  )

  it('hides shared and expiring keys at once, and sweeps them without touching their successors', async () => {
    cell = new KvCell({ deletedAtOnce: 1 })
    for (const key of ['shared/a', 'shared/b', 'shared/c']) await put(key, 'v', { ttl: 10 })
    await call({ type: 'deleteRange', ...kv.prefixRange(b('s')) })
    expect(kv.sharedKeys.use(cell.tree).keys).to.equal(0)
    const { revision } = await put('shared/b', 'new')
    cell.time += 10_000
    await cell.maintain()
    expect([await valueOf('shared/b'), kv.sharedKeys.use(cell.tree).keys]).to.deep.equal(['new', 1])
    expect(cell.store.status()).to.include({ revision, keys: 1 })
  })

  it('gives concurrent writes one command, and each its own revision or refusal', async () => {
    const refused = txn([putting('b'), putting('c', 'v', { lease: LEASE })])
    const answers = await Promise.all([put('a'), codeOf(call(refused)), put('a')])
    expect([answers[0].revision, answers[1], answers[2].revision]).to.deep.equal([2, 'E_KV_LEASE_NOT_FOUND', 3])
    expect([cell.applied, await valueOf('b')]).to.deep.equal([1, undefined])
    await Promise.all(Array.from({ length: 600 }, (_, n) => put(`k${n}`, 'x'.repeat(n % 50 ? 1 : 61_000))))
    expect(cell.store.status().keys).to.equal(601)
  })

  inFull.it('leaves the rest of a batch to the next command when it has changed many keys', async () => {
    const prefixes = [...'abcd']
    const filling = (prefix) => txn(Array.from({ length: 128 }, (_, n) => putting(`${prefix}/${n}`)))
    for (const prefix of prefixes) for (let n = 0; n < 11; n++) await call(filling(prefix + n))
    const { applied } = cell
    const answers = await Promise.all(prefixes.map((key) => call({ type: 'deleteRange', ...kv.prefixRange(b(key)) })))
    expect(answers.map(({ deleted }) => deleted)).to.deep.equal([1408, 1408, 1408, 1408])
    expect([cell.applied - applied, cell.store.status().keys]).to.deep.equal([2, 0])
  })

  inFull.it('leaves the rest of a batch to the next command when it has compared or copied much', async () => {
    await put('long', 'x'.repeat(1_048_576))
    const compare = [{ key: b('long'), target: 'value', result: 'notEqual', value: b('') }]
    for (const request of [putting('long', '', { ignoreValue: true }), { ...txn([putting('a')]), compare }]) {
      const { applied } = cell
      await Promise.all(Array.from({ length: 20 }, () => call(request)))
      expect(cell.applied - applied).to.equal(2)
    }
  })

  it('holds 10,000 shared keys and 100,000 leases', async () => {
    await put('shared/a')
    cell.install({ ...cell.state, tree: set(cell.tree, KEY.featureUse('kv-shared'), encode([9_999, 1000])) })
    await put('shared/b')
    expect([await codeOf(put('shared/c')), await valueOf('shared/c')]).to.deep.equal(['E_KV_SHARED_FULL', undefined])
    await put('shared/b', 'changed')
    setCounters({ leases: 99_999 })
    await call({ type: 'grant', id: LEASE, ttl: 10 })
    expect(await codeOf(call({ type: 'grant', id: 'b'.repeat(16), ttl: 10 }))).to.equal('E_KV_FULL')
  })

  inFull.it('bounds what one command copies of long values, and what it frees of their history', async () => {
    const keys = [...'abcdef']
    for (const key of keys) await put(key, 'x'.repeat(1_048_576))
    const keeping = (count) => txn(keys.slice(0, count).map((key) => putting(key, '', { ignoreValue: true })))
    expect([await codeOf(call(keeping(5))), await codeOf(call(keeping(4)))]).to.deep.equal(['E_KV_TOO_LARGE', 'ok'])
    await call({ type: 'deleteRange', ...kv.prefixRange(b('')) })
    await call({ type: 'compact', revision: (await put('a')).revision })
    await call({ type: 'sweep' })
    expect(cell.store.status().historyBytes).to.be.within(1_048_576, 3 * 1_048_576)
    await cell.maintain()
    expect(cell.store.status().historyBytes).to.be.below(100)
  })

  it('compacts history that has 200,000 changes or 256 MiB', async () => {
    for (const counters of [{ events: 200_000 }, { events: 1, eventBytes: 268_435_456 }]) {
      const { revision } = await put('a')
      setCounters(counters)
      await put('a')
      expect(await codeOf(valueOf('a', revision - 1))).to.equal('E_KV_COMPACTED')
    }
  })

  it('sorts short and long values by their bytes', async () => {
    const chunk = 'x'.repeat(4096)
    const values = ['', 'x', chunk.slice(1), chunk, `${chunk}a`, `${chunk}b`, chunk + chunk, 'y']
    for (const [at, value] of values.entries()) await put(`${(at * 3) % 8}`, value)
    const { kvs } = await call({ type: 'range', ...kv.prefixRange(b('')), sortTarget: 'value', sortOrder: 'ascend' })
    expect(kvs.map(({ value }) => `${Buffer.from(value)}`)).to.deep.equal(values)
  })

  it('tells a watcher to read again when the previous values of one revision exceed 256 MiB', async () => {
    cell = new KvCell({ deletedAtOnce: 0 })
    await put('a')
    const claimed = encode([2, 2, 1, '', 0, ['none', 300_000_000]])
    cell.install({ ...cell.state, tree: set(cell.tree, `${cell.store.view.table('k')}a`, claimed) })
    await call({ type: 'deleteRange', key: b('a') })
    expect(await (await watch({ startRevision: 3, prevKv: true }))()).to.include({ compactRevision: 4 })
    expect((await (await watch({ startRevision: 3 }))()).events).to.have.length(1)
  })

  it('warns before its quota is reached, and then still deletes, compacts and revokes', async () => {
    cell = new KvCell({ quotaBytes: 1000 })
    await call({ type: 'grant', id: LEASE, ttl: 10 })
    await put('a', 'x'.repeat(900), { lease: LEASE })
    expect(checkRoom(cell.store.status()).message).to.include('nearly full')
    const { revision } = await put('b', 'x'.repeat(98))
    expect([await codeOf(put('c')), cell.store.status().isFull]).to.deep.equal(['E_KV_FULL', true])
    expect((await put('c').catch((error) => error)).hint).to.include('raise kv.quota_bytes')
    await call({ type: 'compact', revision })
    await call({ type: 'revoke', id: LEASE })
    await call({ type: 'deleteRange', key: b('b') })
    expect(cell.store.status()).to.include({ bytes: 0, isFull: false })
  })

  it('gives no previous value with an event of the compacted revision, as etcd does', async () => {
    for (const value of ['1', '2', '3']) await put('a', value)
    await call({ type: 'compact', revision: 3 })
    const { events } = await (await watch({ startRevision: 3, prevKv: true }))()
    expect(events.map(({ prevKv }) => prevKv?.modRevision)).to.deep.equal([undefined, 3])
  })

  it('compacts history that is 100,000 revisions old', async () => {
    for (const value of ['1', '2', '3']) await put('a', value)
    setCounters({ revision: 100_003 })
    await put('a', '4')
    expect([await valueOf('a', 4), await codeOf(valueOf('a', 3))]).to.deep.equal(['3', 'E_KV_COMPACTED'])
    expect(await (await watch({ startRevision: 3 }))()).to.include({ compactRevision: 4 })
  })

  it('deletes a key when its TTL ends, unless it was put again', async () => {
    for (const key of ['a', 'b']) await put(key, 'v', { ttl: 10 })
    await put('b')
    cell.time += 9_999
    await cell.maintain()
    expect(await valueOf('a')).to.equal('v')
    cell.time += 1
    await cell.maintain()
    expect([await valueOf('a'), await valueOf('b')]).to.deep.equal([undefined, 'v'])
  })

  it('expires a lease a whole TTL after its last renewal or the last election', async () => {
    await cell.maintain()
    await call({ type: 'grant', id: LEASE, ttl: 10 })
    await put('a', 'v', { lease: LEASE })
    const after = async (ms) => ((cell.time += ms), await cell.maintain(), valueOf('a'))
    expect(await after(9_000)).to.equal('v')
    await call({ type: 'renew', id: LEASE })
    await call({ type: 'revoke', id: LEASE, renewed: 1 })
    expect(await after(9_000)).to.equal('v')
    cell.leadership = { term: 2, leader: 1 }
    expect([await after(5_000), await after(9_000), await after(1_000)]).to.deep.equal(['v', 'v', undefined])
  })

  it('leaves a long lease 300 of 600 seconds after an election at half time', async () => {
    const pass = async (seconds) => {
      for (let n = 0; n < seconds; n++) await ((cell.time += 1000), cell.maintain())
    }
    await cell.maintain()
    await call({ type: 'grant', id: LEASE, ttl: 600 })
    await pass(200)
    await call({ type: 'renew', id: LEASE })
    await pass(305)
    await put('a', 'v', { lease: LEASE })
    cell.leadership = { term: 2, leader: 1 }
    await cell.maintain()
    expect(await call({ type: 'timeToLive', id: LEASE })).to.include({ ttl: 300, grantedTtl: 600 })
    await pass(299)
    expect(await valueOf('a')).to.equal('v')
    await pass(1)
    expect(await valueOf('a')).to.equal(undefined)
  })

  inFull.it('expires more leases than it reads at once', async () => {
    const ids = Array.from({ length: 2100 }, (_, n) => `${n + 1}`.padStart(16, '0'))
    await Promise.all(ids.map((id) => call({ type: 'grant', id, ttl: 2 })))
    for (const ms of [0, 2000, 0]) await ((cell.time += ms), cell.maintain())
    expect(cell.store.status().leases).to.equal(0)
  })

  it('expires a short lease without waiting for the checkpoints of long ones', async () => {
    await cell.maintain()
    const ids = Array.from({ length: 600 }, (_, n) => `${n + 1000}`.padStart(16, '0'))
    await Promise.all(ids.map((id) => call({ type: 'grant', id, ttl: 60 })))
    await call({ type: 'grant', id: LEASE, ttl: 2 })
    cell.time += 6000
    const stopping = new AbortController()
    cell.subscribe(() => stopping.abort())
    await cell.store.maintain(stopping.signal)
    expect(cell.store.status().leases).to.equal(600)
  })

  it('keeps a subject from the leases of others', async () => {
    await call({ type: 'grant', id: LEASE, ttl: 10 }, 'shop')
    const uses = ['renew', 'revoke', 'timeToLive'].map((type) => ({ type, id: LEASE }))
    for (const use of [...uses, putting('a', 'v', { lease: LEASE })])
      expect(await codeOf(call(use, 'thief'))).to.equal('E_KV_LEASE_FOREIGN')
    expect((await call({ type: 'leases' }, 'thief')).leases).to.deep.equal([])
    await call(uses[0], 'shop')
    await call(uses[1])
  })

  inFull.it('cuts off a slow watcher and tells it where to resume', async () => {
    const next = await watch()
    await put('first')
    await next()
    for (let n = 0; n < 6; n++) await put('a', 'x'.repeat(1_000_000))
    expect(await next()).to.include({ resumeRevision: 3 })
    expect((await (await watch({ startRevision: 3 }))()).events[0].kv.modRevision).to.equal(3)
  })

  inFull.it('holds no old state for a watcher that waits, or whose reader has stalled', async () => {
    const { revision } = await put('a')
    const [waiting, stalled] = [
      await watch({ key: b('b'), rangeEnd: undefined }),
      await watch({ startRevision: revision }),
    ]
    const woken = waiting()
    expect((await stalled()).events).to.have.length(1)
    const old = new WeakRef(cell.tree)
    await put('a', 'again')
    await turn()
    gc()
    expect(old.deref() === undefined).to.equal(true)
    await put('b')
    expect((await woken).events).to.have.length(1)
  })

  it('gives a watcher the changes that came with a snapshot', async () => {
    const next = await watch()
    const leader = new KvCell()
    for (const key of ['a', 'b']) await leader.store.call(putting(key))
    cell.install(leader.state)
    expect((await next()).events.map((event) => event.kv.modRevision)).to.deep.equal([2, 3])
  })

  it('jumps past the revisions of an earlier restore of the same state, and counts them as compacted', async () => {
    await put('a')
    const [backup, next] = [cell.state, await watch()]
    const restore = (time) =>
      cell.install(
        nextGeneration(backup, { by: PEER, cause: 'restore', time, id: randomBytes(16), incarnation: randomBytes(16) }),
      )
    restore(cell.time)
    expect((await next()).compactRevision).to.be.above(1e9)
    expect([await valueOf('a'), await codeOf(valueOf('a', 2))]).to.deep.equal(['v', 'E_KV_COMPACTED'])
    const lost = await put('a')
    restore(cell.time + 1000)
    expect(cell.store.status().compactRevision).to.be.above(lost.revision)
  })

  it('proves the attested value of a shared key, and a forged value or absence fails', async () => {
    await put('shared/price', '3')
    const attested = cell.tree
    await put('shared/price', '4')
    const about = (key) => ({ key: b(key), root: root(attested).bytes })
    const proofOf = (key) => prove(cell.store.view, about(key), (name) => pathTo(attested, name))
    const proof = await proofOf('shared/price')
    expect(`${Buffer.from(verify(about('shared/price'), proof).value)}`).to.equal('3')
    expect(() => verify(about('shared/price'), { ...proof, value: b('4') })).to.throw('does not match')
    expect(() => verify(about('shared/price'), { ...proof, path: proof.path.slice(0, -1) })).to.throw('end too early')
    expect(verify(about('shared/none'), await proofOf('shared/none'))).to.equal(undefined)
    const late = (key) => codeOf(prove(cell.store.view, about(key), (name) => pathTo(attested, name), true))
    expect([await late('shared/price'), await late('shared/none')]).to.deep.equal(['E_KV_UNPROVEN', 'ok'])
    expect(await codeOf(proofOf('private'))).to.equal('E_INVALID_INPUT')
  })

  it('needs the right to a prefix that covers the whole range', () => {
    const ranges = [
      ['shop/', 'shop0', 'shop/'],
      ['shop/a', 'shop0', 'shop/'],
      ['shop/a', 'shop/c', 'shop/'],
      ['shop/', 'shop0\0', 'shop'],
      ['shop/', 'shop1', 'shop'],
      ['shop/', '\0', ''],
    ]
    for (const [key, end, prefix] of ranges)
      expect(resourceOf({ key: b(key), rangeEnd: b(end) })).to.deep.equal({ prefix })
  })
})
