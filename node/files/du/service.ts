import { CID } from 'multiformats/cid'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { serve } from '../../base/http/serve.ts'
import { readsOf, showNameHistory, type HistoryPage } from '../pins/index.ts'
import { heldPins, keyOfHolder, type HeldPin, type Holder } from './held.ts'
import { showUsage, type UsageEntry, type UsageRow } from './routes.ts'

const PROGRESS_MS = 250
/** Tables show so much of a folder's id. */
const FOLDER_ID_LENGTH = 12
/** If a text stands for several things, the first of these kinds is meant. */
const NAMED_KINDS = ['name', 'folder', 'tenant', 'readings']

/** Pins that are measured together. Those that are kept for something else too would stay if the group were dropped. */
interface Group extends Holder, Pick<UsageEntry, 'number' | 'time'> {
  pins: HeldPin[]
}

export function create(node: NodeContext): RunningFeature {
  return {
    handlers: [
      serve(showUsage, ({ params: { path, limit }, asker }) =>
        path === undefined ? usageOfStore(node, limit, asker) : usageOf(node, path, limit, asker),
      ),
    ],
  }
}

async function* usageOfStore(node: NodeContext, limit: number, asker: Asker): AsyncGenerator<UsageRow> {
  const { pinning, pinned, failed } = (await node.content.local.stat()).pins
  const largest = new Largest(limit)
  for await (const pins of measureAll(node, groupsOfStore(node, asker), largest, asker.signal))
    yield { type: 'progress', pins, totalPins: Math.max(pins, pinning + pinned + failed) }
  const { usedBytes, uses } = await node.content.repo.stat()
  const { pinBytes, epochBytes, unpinnedBytes } = uses!
  const sharedBytes = Math.max(0, pinBytes - largest.ownBytes)
  // The newest epochs have no pin yet, so the store's own figure stands for all.
  if (epochBytes > 0)
    largest.add({ type: 'entry', kind: 'epochs', name: '', pins: 0, bytes: epochBytes, ownBytes: epochBytes })
  yield* largest.entries()
  yield { type: 'total', bytes: usedBytes, sharedBytes, unpinnedBytes }
}

async function* groupsOfStore(node: NodeContext, asker: Asker): AsyncGenerator<Group> {
  const groups = new Map<string, Group>()
  for await (const pin of heldPins(node, asker))
    for (const holder of pin.holders) {
      const key = keyOfHolder(holder)
      if (holder.kind === 'pin') yield { ...holder, pins: [pin] }
      else if (groups.has(key)) groups.get(key)!.pins.push(pin)
      else if (holder.kind !== 'epochs') groups.set(key, { ...holder, pins: [pin] })
    }
  yield* groups.values()
}

async function* usageOf(node: NodeContext, path: string, limit: number, asker: Asker): AsyncGenerator<UsageRow> {
  const { signal } = asker
  const whole = (await groupNamed(node, path, asker)) ?? (await groupOfPin(node, path, asker))
  const parts = await partsOf(node, whole, asker)
  const largest = new Largest(limit)
  for await (const pins of measureAll(node, parts, largest, signal))
    yield { type: 'progress', pins, totalPins: parts.length }
  const { bytes, ownBytes } = await measure(node, whole, signal)
  yield* largest.entries().toSorted((a, b) => (b.number ?? 0) - (a.number ?? 0))
  yield { type: 'total', bytes, ownBytes, sharedBytes: Math.max(0, bytes - largest.ownBytes), unpinnedBytes: 0 }
}

/** Splits a name into the versions that this node holds, and anything else into its pins. */
async function partsOf(node: NodeContext, { kind, name, pins }: Group, asker: Asker): Promise<Group[]> {
  const versions = Map.groupBy(kind === 'name' ? await versionsOf(node, name, asker) : [], ({ cid }) => cid)
  return pins.flatMap((pin): Group[] => {
    const same = versions.get(`${pin.cid}`)
    if (same === undefined) return [{ kind: 'pin', name, pins: [pin] }]
    // Dropping one of several versions with the same content frees nothing.
    const holders = same.flatMap(() => pin.holders)
    return same.map(({ number, time }) => ({
      kind: 'version',
      name,
      ...(number !== undefined && { number }),
      time,
      pins: [{ ...pin, holders }],
    }))
  })
}

/** A followed name, or one whose cell is away, has no history here. Its pins are then listed without numbers. */
async function versionsOf({ api }: NodeContext, name: string, asker: Asker): Promise<HistoryPage['versions']> {
  const versions: HistoryPage['versions'] = []
  try {
    for (let before: number | null | undefined; before !== null;) {
      const { document } = await api.call(
        showNameHistory,
        { name, limit: 1000, stale: true, ...(before && { before }) },
        asker,
      )
      versions.push(...document.versions)
      before = document.next
    }
  } catch (error) {
    if (!/^E_(NAME_|PEER_|NO_QUORUM|NOT_IN_ROLE)/.test(codeOf(error))) throw error
  }
  return versions
}

async function groupNamed(node: NodeContext, path: string, asker: Asker): Promise<Group | undefined> {
  const text = path.replace(/^@/, '').replace(/\/$/, '').normalize()
  const isMeant = ({ kind, name }: Holder): boolean =>
    name === text || (kind === 'folder' && text.length >= FOLDER_ID_LENGTH && name.startsWith(text))
  const found: { holder: Holder; pin: HeldPin }[] = []
  for await (const pin of heldPins(node, asker))
    for (const holder of pin.holders)
      if (NAMED_KINDS.includes(holder.kind) && isMeant(holder)) found.push({ holder, pin })
  for (const kind of NAMED_KINDS) {
    const some = found.filter(({ holder }) => holder.kind === kind)
    if (some.length > 0) return { ...some[0]!.holder, pins: some.map(({ pin }) => pin) }
  }
  return undefined
}

/** `pin rm` may leave other claims, so the figure is what the end of the whole pin would free. */
async function groupOfPin(node: NodeContext, path: string, asker: Asker): Promise<Group> {
  const { cid, name } = await readsOf(node.operations.pins, true).get(path, asker)
  const holder = { kind: 'pin', name }
  if (await node.content.local.get(CID.parse(cid)))
    return { ...holder, pins: [{ cid: CID.parse(cid), holders: [holder] }] }
  throw new CodedError(
    'E_PIN_UNKNOWN',
    `${node.membership.self.name} holds no copy of ${path}, so it takes no room here`,
    {
      hint: `${kairos('pin status')} names the holders, ${node.membership.self.role === 'full' ? 'and `--peer NODE` asks one of them' : 'on which you can run this command'}`,
    },
  )
}

/** Yields now and then how many pins it has measured. */
async function* measureAll(
  node: NodeContext,
  groups: AsyncIterable<Group> | Iterable<Group>,
  largest: Largest,
  signal: AbortSignal,
): AsyncGenerator<number> {
  let [pins, toldAt] = [0, performance.now()]
  for await (const group of groups) {
    largest.add(await measure(node, group, signal))
    pins += group.pins.length
    if (performance.now() - toldAt < PROGRESS_MS) continue
    yield pins
    toldAt = performance.now()
  }
}

async function measure({ content }: NodeContext, { pins, ...about }: Group, signal: AbortSignal): Promise<UsageEntry> {
  const [roots, going] = [pins, pins.filter(({ holders }) => holders.length === 1)].map((some) =>
    some.map(({ cid }) => cid),
  )
  const sizes = await content.local.measure(roots!, signal, going)
  return { type: 'entry', ...about, ...(pins.length === 1 && { cid: `${roots![0]}` }), pins: pins.length, ...sizes }
}

/** Keeps the largest entries, and adds up the others, so that a million pins need little memory. */
class Largest {
  ownBytes = 0
  readonly #limit: number
  readonly #entries: UsageEntry[] = []
  #others: UsageEntry | undefined

  constructor(limit: number) {
    this.#limit = limit
  }

  add(entry: UsageEntry): void {
    this.ownBytes += entry.ownBytes
    if (this.#entries.push(entry) > 2 * this.#limit) this.#cut()
  }

  entries(): UsageEntry[] {
    this.#cut()
    return this.#others === undefined ? this.#entries : [...this.#entries, this.#others]
  }

  #cut(): void {
    this.#entries.sort((a, b) => b.ownBytes - a.ownBytes || b.bytes - a.bytes || (a.name < b.name ? -1 : 1))
    for (const { pins, bytes, ownBytes } of this.#entries.splice(this.#limit)) {
      const others = (this.#others ??= { type: 'entry', kind: 'others', name: '', pins: 0, bytes: 0, ownBytes: 0 })
      Object.assign(others, {
        pins: others.pins + pins,
        bytes: others.bytes + bytes,
        ownBytes: others.ownBytes + ownBytes,
      })
    }
  }
}
