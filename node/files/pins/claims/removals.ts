import { z } from 'zod'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { bad, warning, type Finding } from '../../../base/host/findings.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { releaseOf } from '../copies/hosted.ts'
import type { PinCell } from '../ports.ts'
import { featureClaims, ownerOf, type ClaimChange } from './owners.ts'

const DAY_MS = 86_400_000
const KEPT_MS = 30 * DAY_MS
/** A removal is noted before it is proposed, so its pin may still be there for this long. */
const PROPOSED_MS = 60_000
const MAX_REMOVALS = 4096
const MAX_FINDINGS = 16

/** The times are Unix milliseconds. `until` is no later than the expiry of the claim. */
const removalCodec = defineCodec(
  'removed claim',
  1024,
  z.strictObject({ cid: z.string(), by: z.string(), at: z.int(), until: z.int() }),
)
type Removal = ReturnType<typeof removalCodec.decode>

export interface RemovalsInit {
  store: Sublevel
  cell: Pick<PinCell, 'tree'>
  now: () => number
}

/** The pins of features that were removed through this node by a command of the pins, for `doctor`. */
export class Removals {
  readonly #init: RemovalsInit
  readonly #turns = new Semaphore(1)
  /** By key, oldest first. */
  #known: Map<string, Removal> | undefined

  constructor(init: RemovalsInit) {
    this.#init = init
  }

  async note(changes: readonly ClaimChange[]): Promise<void> {
    const at = Math.floor(this.#init.now())
    const removals = changes.flatMap(([cid, before, after]) =>
      [...featureClaims(after === undefined ? before : undefined)]
        // A tenant loses nothing with a copy that it has released.
        .filter(([by]) => ownerOf(by).cost !== undefined && releaseOf(this.#init.cell.tree, cid, by) === undefined)
        .map(([by, { expires = Infinity }]) => ({
          cid,
          by: by.slice(0, 256),
          at,
          until: Math.min(expires, at + KEPT_MS),
        })),
    )
    if (removals.length > 0) await this.#change(removals, () => false)
  }

  /** Call this when a feature has given up all that it claimed under this name. */
  async forget(by: string): Promise<void> {
    await this.#change([], (removal) => removal.by === by)
  }

  /** A removal fails the check for a day. It is a warning after that, because it may have been meant. */
  async findings(): Promise<Finding[]> {
    const [{ tree }, now] = [this.#init.cell, this.#init.now()]
    const isPinned = ({ cid }: Removal): boolean => pinOf(tree, cid) !== undefined
    const all = await this.#change([], (one) => one.until <= now || (one.at < now - PROPOSED_MS && isPinned(one)))
    const byOwner = Map.groupBy(all.filter((one) => !isPinned(one)).toReversed(), ({ by }) => by.split('/')[0]!)
    const findings = [...byOwner].slice(0, MAX_FINDINGS).map(([by, removals]) => {
      const [{ what, cost }, { cid, at }] = [ownerOf(by), removals[0]!]
      const pins = removals.length === 1 ? 'a pin was' : `${removals.length} pins were`
      return (at > now - DAY_MS ? bad : warning)(
        `removed pins of ${by.replace(':', ' ')}`,
        `${pins} removed that held ${what}: ${cost}`,
        `${kairos(`pin add ${cid} --wait`, '')} brings the last one back if a node still has it; ${kairos('journal ls --kind call', '')} lists the removals`,
      )
    })
    if (byOwner.size <= MAX_FINDINGS) return findings
    const rest = `pins of ${byOwner.size - MAX_FINDINGS} more owners were removed`
    return [...findings, warning('removed pins', rest, `${kairos('journal ls --kind call', '')} lists the removals`)]
  }

  /** @returns the removals that remain */
  #change(added: readonly Removal[], isOver: (removal: Removal) => boolean): Promise<Removal[]> {
    return this.#turns.run(async () => {
      const known = (this.#known ??= await this.#load())
      const writes: Write[] = []
      for (const removal of added) {
        const key = `${removal.cid}/${removal.by}`
        known.delete(key)
        known.set(key, removal)
        writes.push({ type: 'put', key, value: removalCodec.encode(removal) })
      }
      for (const [key, removal] of known)
        if ((known.size > MAX_REMOVALS || isOver(removal)) && known.delete(key)) writes.push({ type: 'del', key })
      if (writes.length > 0) await this.#init.store.batch(writes)
      return [...known.values()]
    })
  }

  async #load(): Promise<Map<string, Removal>> {
    const all: [string, Removal][] = []
    for await (const [key, value] of this.#init.store.entries({}))
      all.push([Buffer.from(key).toString(), removalCodec.decode(value)])
    return new Map(all.sort(([, one], [, other]) => one.at - other.at))
  }
}
