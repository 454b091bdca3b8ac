import { mock } from 'node:test'
import { expect } from 'chai'
import { missingEntries, serveReplicas } from '../../../node/extras/state/registers/compare.ts'
import { decodeEntry, idOf } from '../../../node/extras/state/registers/entry.ts'
import { bodyFor, planObservation, planWrite } from '../../../node/extras/state/registers/plans.ts'
import { Replica } from '../../../node/extras/state/registers/replica.ts'
import { candidatesOf } from '../../../node/extras/state/registers/rules.ts'
import { askHandlers } from '../../helpers/network/callee.ts'
import { bodyCodec, entryCodec } from '../../../protocols/registers/index.ts'
import { newSeeds, rounds } from '../../helpers/seeds.ts'
import { Dice } from '../../simulation/dice.ts'
import { inFull } from '../../helpers/in-full.ts'

const SPACE = 'ab'.repeat(16)
const KEYS = ['a', 'b', 'c']
const writerOf = (n) => `0${n}`.repeat(32)
const entryOf = (body) =>
  decodeEntry(entryCodec.encode({ body: bodyCodec.encode(body), signature: new Uint8Array(64) }))
const valuesOf = (replica, key) => candidatesOf(replica, key).map(({ value }) => value)
const stateOf = (replica) => [replica.tree.digest(''), KEYS.map((key) => valuesOf(replica, key))]
const entriesOf = (replica) => replica.tree.ids('').map((id) => replica.entry(id))

function commit(replica, writer, now, plan) {
  const entry = entryOf(bodyFor(replica, SPACE, writerOf(writer), now, plan))
  replica.add(entry)
  return entry
}
const write = (replica, writer, now, values, weight = 1) =>
  commit(replica, writer, now, { ...planWrite(replica, new Map(Object.entries(values))), weight })

function replicaOf(entries) {
  const replica = new Replica()
  for (const entry of entries) replica.add(entry)
  return replica
}

/** @returns the bytes of all answers */
async function pull(replica, from) {
  let bytes = 0
  const ask = askHandlers(
    serveReplicas({ byId: () => ({ replica: from }) }, () => true),
    (row) => (bytes += row.length),
  )
  for await (const batch of missingEntries({ id: SPACE, replica }, ask)) for (const entry of batch) replica.add(entry)
  return bytes
}

/** Four nodes with wrong clocks act at random. Gossip is lost, repeated and reordered, and only some pairs compare. */
async function run(seed, act) {
  const dice = new Dice(seed)
  const nodes = Array.from({ length: 4 }, () => new Replica())
  const log = []
  for (let step = 0; step < 60; step++) {
    const at = dice.whole(0, 3)
    if (dice.chance(0.45)) log.push(...act({ dice, nodes, at, step, log, now: 1000 + step + dice.whole(-500, 500) }))
    else if (dice.chance(0.7) && log.length > 0) nodes[at].add(dice.pick(log))
    else await pull(nodes[at], nodes[at ^ 1])
  }
  for (let round = 0; round < 3; round++) for (const at of [0, 1, 2, 3]) await pull(nodes[at], nodes[(at + 1) % 4])
  for (const node of nodes) expect(stateOf(node), `seed ${seed}`).to.deep.equal(stateOf(nodes[0]))
  return { dice, log, healed: nodes[0] }
}

describe('registers', () => {
  inFull.it('converge under any order, loss and partition to the writes that no other write has seen', async () => {
    for (const seed of newSeeds(rounds(60))) {
      const pasts = new Map()
      const { dice, log, healed } = await run(seed, ({ dice, nodes, at, step, now }) => {
        const key = dice.pick(KEYS)
        const past = valuesOf(nodes[at], key).flatMap((value) => [value, ...pasts.get(value)])
        pasts.set(`${key}${step}`, new Set(past))
        return [write(nodes[at], at, now, { [key]: `${key}${step}` })]
      })
      const unseen = [...pasts.keys()].filter((value) => ![...pasts.values()].some((past) => past.has(value)))
      expect(
        KEYS.flatMap((key) => valuesOf(healed, key)),
        `seed ${seed}`,
      ).to.have.members(unseen)
      const shuffled = log.map((entry) => [dice.next(), entry]).sort(([a], [b]) => a - b)
      expect(stateOf(replicaOf(shuffled.map(([, entry]) => entry))), `seed ${seed}`).to.deep.equal(stateOf(healed))
      expect(healed.waitingCount).to.equal(0)
      expect(healed.tree.count('')).to.be.at.most(4 * KEYS.length)
    }
  })

  it('converge with entangled keys, deletions, observations and restored writers', async () => {
    for (const seed of newSeeds(rounds(60)))
      await run(seed, ({ dice, nodes, at, step, log, now }) => {
        if (dice.chance(0.1)) nodes[at] = replicaOf(log.slice(0, dice.whole(0, log.length)))
        const [replica, key] = [nodes[at], dice.pick(KEYS)]
        if (dice.chance(0.3) && valuesOf(replica, key).length > 0) {
          const plans = planObservation(replica, key, dice.pick(['latest', 'min', 'weighted']), () => false)
          return plans.map((plan) => commit(replica, at, now, plan))
        }
        const values = new Map([key, dice.pick(KEYS)].map((one) => [one, dice.chance(0.2) ? null : `${step}`]))
        return [commit(replica, at, now, { values })]
      })
  })

  it('keep what a restored writer writes, whether its counter is reused or lower', () => {
    for (const lost of [1, 5]) {
      const original = new Replica()
      const restored = replicaOf([write(original, 1, 100, { a: 'backed up' })])
      for (let n = 0; n < lost; n++) write(original, 1, 200 + n, { a: 'lost' })
      const merged = replicaOf([...entriesOf(original), write(restored, 1, 300, { a: 'new' })])
      expect(valuesOf(merged, 'a')).to.deep.equal(['new', 'lost'])
      expect([...merged.forks()]).to.deep.equal([{ key: 'a', writer: writerOf(1) }])
      write(merged, 2, 50, { a: 'resolved' })
      expect([valuesOf(merged, 'a'), [...merged.forks()]]).to.deep.equal([['resolved'], []])
    }
  })

  it('end the wait of an entry whose cause arrives under a key that it has lost', () => {
    const cause = write(new Replica(), 1, 100, { a: 'cause' })
    const both = write(replicaOf([cause]), 2, 200, { a: 'lost', b: 'kept' })
    const restored = write(replicaOf([both]), 2, 300, { a: 'new' })
    const replica = replicaOf([both, restored, cause])
    expect([valuesOf(replica, 'b'), replica.waitingCount]).to.deep.equal([['kept'], 0])
  })

  it('add an entry without looking at each earlier one that shares a key with it', () => {
    const lookupsAfter = (count) => {
      const replica = new Replica()
      // The writer ignores that its keys are entangled, so each entry stays for its second key.
      for (let n = 0; n < count; n++)
        commit(replica, 1, n, { values: new Map(['latest', `item${n}`].map((key) => [key, 'value'])) })
      const next = entryOf(bodyFor(replica, SPACE, writerOf(1), count, { values: new Map([['latest', 'next']]) }))
      const has = mock.method(Set.prototype, 'has').mock
      try {
        replica.add(next)
        return has.callCount()
      } finally {
        has.restore()
      }
    }
    expect(lookupsAfter(100)).to.equal(lookupsAfter(10))
  })

  it('let no entry overwrite the future, and bound the entries of a writer that contradicts itself', () => {
    const replica = new Replica()
    const body = bodyFor(replica, SPACE, writerOf(2), 1, { values: new Map([['a', 'hostile']]) })
    const seen = [[Buffer.from(writerOf(1), 'hex'), 8e15, 8e15]]
    for (let time = 1; time < 50; time++) replica.add(entryOf({ ...body, time, writes: [{ ...body.writes[0], seen }] }))
    write(replica, 1, 100, { a: 'honest' })
    expect(valuesOf(replica, 'a')).to.deep.equal(['honest'])
    for (let time = 1; time < 50; time++) replica.add(entryOf({ ...body, time }))
    expect(replica.tree.count('')).to.equal(9)
  })

  it('resolve by each rule, and take entangled keys from the same write', () => {
    const observed = (rule, values) => {
      const entries = values.map((a, n) => write(new Replica(), n, 100 + n, { a, b: `with ${a}` }, n === 0 ? 1e6 : 1))
      const observers = [replicaOf(entries), replicaOf(entries.toReversed())]
      const results = observers.map((replica, n) =>
        commit(replica, 5 + n, 200, planObservation(replica, 'a', rule, ({ value }) => value === '10')[0]),
      )
      const merged = replicaOf([...entries, ...results])
      return [...valuesOf(merged, 'a'), ...valuesOf(merged, 'b')]
    }
    const numbers = ['9', '10', '-2', '3']
    for (const [rule, value] of Object.entries({ latest: '3', min: '-2', max: '10', pick: '10', weighted: '9' }))
      expect(observed(rule, numbers), rule).to.deep.equal([value, `with ${value}`])
    expect(observed('max', ['9', '10', null])[0]).to.equal('10')
    expect(observed('union', ['[2,1]', '[3,2]'])).to.deep.equal(['[1,2,3]', 'with [3,2]'])
    expect(() => observed('union', numbers)).to.throw('JSON arrays')
    const exact = '[0.10000000000000000001,1541815603606036481,1e999,{"id":1541815603606036482}]'
    expect(observed('union', [exact, '[1541815603606036481]\n'])[0]).to.equal(exact)
    const loose = '[1.50, 1e3, {"b": [null, true], "a": "\\u0041,]\\""}]'
    expect(observed('union', [loose, '[1.5]'])[0]).to.equal('[1.5,1000,{"a":"A,]\\"","b":[null,true]}]')
    expect(() => observed('union', ['[{"a":1,"a":2}]', '[]'])).to.throw('twice')
    for (const [low, high] of [
      ['9\n', '10\n'],
      [' -10\r\n', '-9.5'],
      ['0.1', '0.10000000000000000001'],
      ['9e998', '1e999'],
      ['-0', '.05'],
    ]) {
      expect(observed('max', [high, low])[0]).to.equal(high)
      expect(observed('min', [low, high])[0]).to.equal(low)
    }
  })

  inFull.it('find one difference among 20 000 entries with less than 4 kB', async () => {
    const entries = Array.from({ length: 20_000 }, (_, n) => ({
      id: idOf(`${n}`),
      writer: writerOf(1),
      writes: [{ key: `${n}`, seen: [] }],
      bytes: [],
    }))
    const [behind, ahead] = [replicaOf(entries), replicaOf(entries)]
    write(ahead, 2, 100, { a: 'new' })
    // The answers hold two or three levels of digests, a list of at most 128 ids, and the entry.
    expect(await pull(behind, ahead)).to.be.below(4000)
    expect(valuesOf(behind, 'a')).to.deep.equal(['new'])
  })
})
