import { expect } from 'chai'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { formatNote } from '../../../../consensus/tlog/index.ts'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/random.ts'
import { HeldJournals } from '../../../../node/records/journal/held.ts'
import { Journal } from '../../../../node/records/journal/journal.ts'
import { orderOf } from '../../../../node/records/journal/order.ts'
import { originOf } from '../../../../node/records/journal/origin.ts'
import { JournalStore } from '../../../../node/records/journal/store.ts'
import type { Source } from '../../../../node/records/journal/tiles.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { SEED } from '../../../helpers/seeds.ts'
import { entriesFrom } from './entries.ts'

const MESH = 'bafyreibenogkf6sxavvyw4eeoiwrj5tvgkzkfepgv2wtvphlhozlqbvz7e'
const NAMES = ['one', 'two', 'three', 'four']
const NEVER = new AbortController().signal

/** Of each journal how many entries were there before an entry: what it may have seen, and what these had seen. */
type Clock = readonly number[]

describe('the order of entries', () => {
  const journals: Journal[] = []
  const clocks: Clock[][] = NAMES.map(() => [])
  let asked: Parameters<typeof orderOf>[0]

  before(async () => {
    let now = 1_000_000
    const members: { peerId: string; name: string; cell: string; role: 'full'; rights: [] }[] = []
    for (const name of NAMES) {
      const privateKey = await generateKeyPair('Ed25519')
      const peerId = peerIdFromPrivateKey(privateKey).toString()
      members.push({ peerId, name, cell: 'a', role: 'full', rights: [] })
      const store = await JournalStore.open(new MemorySublevel())
      const onFatal = (error: unknown): void => expect.fail(String(error))
      const origin = originOf(MESH, peerId)
      journals.push(new Journal({ store, privateKey, origin, now: () => now, keptFrom: () => 0, onFatal }))
    }
    const random = mulberry32(SEED)
    for (let step = 0; step < 400; step++) {
      const [at, of] = [Math.floor(random() * NAMES.length), Math.floor(random() * NAMES.length)] as const
      const [journal, seen] = [journals[at]!, journals[of]!]
      now += 10_000
      const before = clocks[at]!.at(-1) ?? NAMES.map(() => 0)
      const isSeen = at !== of && random() < 0.15
      const { size } = seen.store
      if (isSeen) journal.say({ kind: 'seen', origin: seen.origin, size, root: seen.store.root() })
      else journal.say({ kind: 'event', type: 'node', data: { step } })
      await journal.settled()
      const known = isSeen && size > 0 ? clocks[of]![size - 1]!.with(of, size) : before
      clocks[at]!.push(before.map((one, index) => Math.max(one, known[index]!)).with(at, journal.store.size))
    }
    const sources = new Map(members.map(({ peerId }, at) => [peerId, sourceOf(journals[at]!)]))
    const running = {
      source: async (peerId: string) => sources.get(peerId),
      remote: async () => undefined,
      async *witnessed() {},
    }
    const held = new HeldJournals({ self: members[0]!, members: () => members }, running)
    asked = { held, epochOf: async (_journal, index) => ({ index, size: null, height: null }) }
  })

  const sourceOf = (journal: Journal): Source => ({
    store: journal.store,
    checkpoint: async () => formatNote((await journal.checkpoint()).note),
  })

  inFull.it('is what the heads prove that journals had seen, also by way of others', async () => {
    const random = mulberry32(SEED + 1)
    /** How it was proved, of two journals: asked on until each way was seen. */
    const missing = new Set(['concurrent by 0', 'before by 1', 'before by 2', 'after by 1', 'after by 2'])
    for (let i = 0; i < 60 || (missing.size > 0 && i < 5_000); i++) {
      const [a, b] = [Math.floor(random() * NAMES.length), Math.floor(random() * NAMES.length)] as const
      const [i, j] = [a, b].map((at) => Math.floor(random() * clocks[at]!.length)) as [number, number]
      const [isBefore, isAfter] = [clocks[b]![j]![a]! > i, clocks[a]![i]![b]! > j]
      const expected = isBefore && isAfter ? 'same' : isBefore ? 'before' : isAfter ? 'after' : 'concurrent'
      const { order, steps } = await orderOf(asked, [`${NAMES[a]!}#${i}`, `${NAMES[b]!}#${j}`], NEVER)
      expect(order, `${NAMES[a]!}#${i} ${NAMES[b]!}#${j}`).to.equal(expected)
      if (a !== b) missing.delete(`${order} by ${steps.length}`)
    }
    expect([...missing]).to.be.empty
  })

  it('is that of the epochs where no head proves it', async () => {
    const [one, two] = [journals[0]!, journals[1]!]
    const phase = entriesFrom(SEED, 50).find((entry) => entry.kind === 'phase')!
    const fixed = one.store.size
    for (const height of [7, 9]) for (const journal of [one, two]) journal.say({ ...phase, height })
    await Promise.all([one.settled(), two.settled()])
    const epochOf: (typeof asked)['epochOf'] = async ({ store }, index, until) =>
      store === one.store && index === fixed && until >= 8
        ? { index, size: fixed + 1, height: 8 }
        : { index, size: null, height: null }
    const [before, after] = [two.store.size - 2, two.store.size - 1]
    const orders = []
    for (const index of [before, after])
      orders.push(await orderOf({ ...asked, epochOf }, [`one#${fixed}`, `two#${index}`], NEVER))
    expect(orders.map(({ order, epoch }) => [order, epoch?.height, epoch?.index])).to.deep.equal([
      ['concurrent', undefined, undefined],
      ['before', 8, after],
    ])
  })

  it('is told of entries that are here only', async () => {
    expect(await orderOf(asked, ['0', 'two#100000'], NEVER).catch(codeOf)).to.equal('E_JOURNAL_EMPTY')
    expect(await orderOf(asked, ['0', 'five#0'], NEVER).catch(codeOf)).to.equal('E_MEMBER_UNKNOWN')
  })
})
