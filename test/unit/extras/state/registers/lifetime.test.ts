import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { checksOf } from '../../../../../node/extras/state/registers/checks.ts'
import { missingEntries, serveReplicas } from '../../../../../node/extras/state/registers/compare.ts'
import { bodyOf, decodeEntry, signEntry } from '../../../../../node/extras/state/registers/entry.ts'
import { Intake } from '../../../../../node/extras/state/registers/intake.ts'
import { HELD_LIMITS, MAX_ARCHIVED_BYTES, OWN_LIMITS } from '../../../../../node/extras/state/registers/limits.ts'
import { bodyFor } from '../../../../../node/extras/state/registers/plans.ts'
import { signRemoval } from '../../../../../node/extras/state/registers/removals.ts'
import { Replica } from '../../../../../node/extras/state/registers/replica.ts'
import { candidatesOf } from '../../../../../node/extras/state/registers/rules.ts'
import { Spaces } from '../../../../../node/extras/state/registers/spaces.ts'
import { Writer } from '../../../../../node/extras/state/registers/writer.ts'
import { askHandlers } from '../../../../helpers/network/callee.ts'
import { bodyCodec, entryCodec } from '../../../../../protocols/registers/index.ts'
import { Crashed, Fuse, MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'
import { newSeeds, rounds } from '../../../../helpers/seeds.ts'
import { Dice } from '../../../../simulation/dice.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const CREW = { name: 'crew', writers: ['alpha'] }
const privateKey = await generateKeyPair('Ed25519')
const valuesOf = (replica, key) => candidatesOf(replica, key).map(({ value }) => value)
const planOf = (values) => ({ values: new Map(Object.entries(values)) })
let time = 0

function entryIn({ replica, id }, writer, values) {
  const body = bodyFor(replica, id, writer.toString(16).padStart(64, '0'), ++time, planOf(values))
  return decodeEntry(entryCodec.encode({ body: bodyCodec.encode(body), signature: new Uint8Array(64) }))
}

async function open(rows = new Map(), fuse = new Fuse()) {
  const spaces = new Spaces(new MemorySublevel(rows, fuse), () => undefined)
  await spaces.load()
  const space = await spaces.define(CREW, 'alpha')
  const write = (writer, values) => spaces.merge(space, [entryIn(space, writer, values)])
  const pull = async (from) => {
    for await (const entries of missingEntries(space, askHandlers(serveReplicas(from.spaces, () => true))))
      await spaces.merge(space, entries)
  }
  return { rows, spaces, space, write, pull }
}

describe('registers over the years', () => {
  const [limits, heldLimits] = [{ ...OWN_LIMITS }, { ...HELD_LIMITS }]
  afterEach(() => {
    Object.assign(OWN_LIMITS, limits)
    Object.assign(HELD_LIMITS, heldLimits)
  })

  it('count only keys that have values', async () => {
    OWN_LIMITS.keys = 2
    const { spaces, space } = await open()
    const node = { privateKey, clock: { now: () => ++time }, membership: { self: { cell: 'alpha' } } }
    const writer = new Writer(node, spaces, () => undefined)
    const set = (key, value) =>
      writer.write(
        space,
        () => [planOf({ [key]: value })],
        async () => undefined,
      )
    for (let n = 0; n < 10; n++) for (const value of ['v', null]) await set(`k${n}`, value)
    for (const key of ['a', 'k0']) await set(key, 'v')
    for (const key of ['b', 'k1']) expect(await set(key, 'v').catch(({ code }) => code)).to.equal('E_SPACE_FULL')
  })

  it('revive nothing when a node returns after all others were replaced, and keep what it wrote meanwhile', async () => {
    const [first, sleeper, successor] = [await open(), await open(), await open()]
    for (const key of ['a', 'b']) await first.write(1, { [key]: 'old' })
    await sleeper.pull(first)
    for (const key of ['a', 'b']) await first.write(1, { [key]: null })
    await sleeper.write(2, { b: 'offline' })
    await first.spaces.archive(1)
    await successor.pull(first)
    await successor.spaces.archive(1)
    const restarted = await open(successor.rows)
    expect(restarted.space.replica).to.include({ keyCount: 0, bytes: 0 })
    await restarted.pull(sleeper)
    await sleeper.pull(restarted)
    for (const { space } of [restarted, sleeper])
      expect(['a', 'b'].map((key) => valuesOf(space.replica, key))).to.deep.equal([[null], ['offline', null]])
  })

  inFull.it('show the same with an archive as without, under concurrent merges and restarts', async () => {
    const keys = ['a', 'b', 'c', 'd']
    let archived = 0
    for (const seed of newSeeds(rounds(15))) {
      const [dice, plain, log] = [new Dice(seed), new Replica(), []]
      let node = await open()
      const authors = [plain, plain, new Replica()]
      for (let step = 0; step < 40; step++) {
        const at = dice.whole(0, 2)
        const written = dice.chance(0.2) ? [dice.pick(keys), dice.pick(keys)] : [dice.pick(keys)]
        const values = Object.fromEntries(written.map((key) => [key, dice.chance(0.7) ? null : `${step}`]))
        log.push(entryIn({ replica: authors[at], id: node.space.id }, at, values))
        const entries = [log.at(-1), dice.pick(log)]
        for (const entry of entries) for (const replica of [plain, authors[at]]) replica.add(entry)
        const archiving = dice.chance(0.7) && node.spaces.archive(1)
        for (let turns = dice.whole(0, 6); turns > 0; turns--) await Promise.resolve()
        await Promise.all([archiving, node.spaces.merge(node.space, entries)])
        if (dice.chance(0.2)) node = await open(node.rows)
        const { replica, archive } = node.space
        const key = dice.pick(keys)
        archived += archive.keyCount
        expect(
          [replica.tree.digest(''), replica.bytes + archive.bytes, valuesOf(replica, key)],
          `seed ${seed}`,
        ).to.deep.equal([plain.tree.digest(''), plain.bytes, valuesOf(plain, key)])
      }
    }
    expect(archived).to.be.above(0)
  })

  inFull.it('let more nodes write one key than an entry can name', () => {
    const space = { replica: new Replica(), id: 'ab'.repeat(16) }
    for (let n = 1; n <= 140; n++)
      for (const writer of [n, 0]) space.replica.add(entryIn(space, writer, { a: `${writer}/${n}` }))
    expect(valuesOf(space.replica, 'a')).to.deep.equal(['0/140'])
    expect(space.replica.waitingCount).to.equal(0)
  })

  it('leave nothing of a removed space, wherever a crash interrupts the removal', async () => {
    const { rows, spaces, space, write } = await open()
    await write(1, { a: null })
    await write(1, { b: 'v' })
    await spaces.archive(1)
    const removal = await signRemoval(privateKey, space, 1)
    for (let steps = 1; steps <= 4; steps++) {
      const node = await open(new Map(rows), new Fuse(steps))
      await node.spaces.merge(node.spaces.removals, [removal]).catch((error) => expect(error).to.be.instanceOf(Crashed))
      expect((await open(node.rows)).space.id).not.to.equal(space.id)
      expect([...node.rows.keys()]).to.have.members(['used', 'space/0000', `entry/${removal.id}`])
    }
  })

  it('stop counting removed spaces, and revive none when a node returns after all others were replaced', async () => {
    HELD_LIMITS.keys = 2
    const [first, sleeper, successor] = [await open(), await open(), await open()]
    await sleeper.write(1, { a: 'old' })
    const pullRemovals = async ({ spaces }, from) => {
      const intake = new Intake(spaces, { member: () => undefined }, () => undefined)
      for await (const entries of missingEntries(spaces.removals, askHandlers(serveReplicas(from.spaces, () => true))))
        await intake.takeRemovals(entries, 'alpha', () => true)
    }
    for (let generation = 0; generation < 9; generation++) {
      const removal = await signRemoval(privateKey, await first.spaces.define(CREW, 'alpha'), 1)
      expect(first.spaces.limitFor(first.spaces.removals, removal, HELD_LIMITS)).to.equal(undefined)
      await first.spaces.merge(first.spaces.removals, [removal])
      await pullRemovals(successor, first)
    }
    await successor.spaces.archive(1)
    const restarted = await open(successor.rows)
    expect([restarted.space.generation, restarted.spaces.removals.replica.keyCount]).to.deep.equal([9, 0])
    await pullRemovals(sleeper, restarted)
    expect([sleeper.spaces.all(), sleeper.spaces.current(CREW).generation]).to.deep.equal([[], 9])
  })

  it('do not read all earlier generations of a space at each comparison', async () => {
    const { spaces } = await open()
    const remove = async (generation) =>
      spaces.merge(spaces.removals, [await signRemoval(privateKey, { ...CREW, generation }, 1)])
    for (let generation = 0; generation < 70; generation++) await remove(generation)
    expect(spaces.current(CREW).generation).to.equal(70)
    await remove(70)
    const { archive } = spaces.removals
    const [hasKey, read] = [archive.hasKey.bind(archive), new Set()]
    archive.hasKey = (key) => (read.add(key), hasKey(key))
    expect([spaces.current(CREW).generation, read.size]).to.deep.equal([71, 2])
  })

  it('are reported by doctor when the records of removed spaces fill their room', () => {
    const findingsAt = (share) => {
      const removals = { replica: { bytes: 0 }, archive: { bytes: share * MAX_ARCHIVED_BYTES } }
      return checksOf({ all: () => [], removals } as any, undefined, undefined, () => false).map(
        ({ message }) => /\d+ %/.exec(message)[0],
      )
    }
    expect([0.5, 0.95, 1].map(findingsAt)).to.deep.equal([[], ['95 %'], ['100 %']])
  })

  it('take no removal from a reader, and none that names another space', async () => {
    const { spaces, space } = await open()
    const intake = new Intake(spaces, { member: () => undefined }, () => undefined)
    const take = (entry, holder) =>
      intake.takeRemovals([entry], holder, (peerId, { writers }) => writers.includes(peerId))
    const removal = await signRemoval(privateKey, space, 1)
    const own = bodyOf(await signRemoval(privateKey, { ...space, writers: ['beta'] }, 1))
    const misnamed = await signEntry(privateKey, { ...own, writes: [{ ...own.writes[0], key: space.id }] })
    expect(await take(misnamed, 'beta').catch(({ code }) => code)).to.equal('E_FRAME_MALFORMED')
    expect([await take(removal, 'beta'), spaces.all().length]).to.deep.equal([0, 1])
    expect([await take(removal, 'alpha'), spaces.all().length]).to.deep.equal([1, 0])
  })
})
