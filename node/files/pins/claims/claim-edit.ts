import { pinOf, strongestTerms, type Tree } from '../../../../consensus/cell-state/index.ts'
import { follows, type Follow } from '../follow-commands.ts'
import {
  byName,
  claimantOf,
  claimOf,
  described,
  inherited,
  OWNER,
  termsOf,
  VERSIONS,
  withAtLeast,
  withTerms,
  without,
  withOwnersJoined,
  type ClaimedPin,
} from './claims.ts'
import { claimsOn, followersOf } from './claims-on.ts'
import { termsOfVersions } from './version-claims.ts'
import type { ClaimChange } from './owners.ts'
import { isSameFollow, type FollowChange } from '../commands.ts'
import { givenMetadata } from '../marks/marks.ts'

/** Returns the names among the claimants of a pin. */
function namesClaiming(pin: ClaimedPin | undefined): string[] {
  return (pin?.claims ?? []).map(({ by }) => claimantOf(by)).flatMap(({ kind, id }) => (kind === 'name' ? [id!] : []))
}

function isOnlyForNames(pin: ClaimedPin | undefined): boolean {
  return namesClaiming(pin).length === (pin?.claims.length ?? 0)
}

/**
 * Changes to the pins of a cell, planned on one state and not yet proposed. It keeps the records of followed names in step
 * with the claims: a name is followed for as long as it claims the version that it holds.
 */
export class ClaimEdit {
  readonly tree: Tree
  /** The pins that change. Undefined unpins. */
  readonly pins = new Map<string, ClaimedPin | undefined>()
  readonly #follows = new Map<string, Follow | null>()

  constructor(tree: Tree) {
    this.tree = tree
  }

  /** Returns a pin as it is without this edit. */
  before(cid: string): ClaimedPin | undefined {
    const pin = pinOf(this.tree, cid)
    if (pin === undefined) return undefined
    const { name, origins, priority, created } = pin
    return { name, metadata: givenMetadata(pin), origins, priority, created, claims: claimsOn(this.tree, pin) }
  }

  get(cid: string): ClaimedPin | undefined {
    return this.pins.has(cid) ? this.pins.get(cid) : this.before(cid)
  }

  /** Returns a pin as the source of a new one, which its holders should get first: they have most of the blocks. */
  source(cid: string): ClaimedPin | undefined {
    const pin = this.get(cid)
    return pin && { ...pin, allocations: pinOf(this.tree, cid)?.allocations ?? [] }
  }

  get changes(): ClaimChange[] {
    return Array.from(this.pins, ([cid, pin]) => [
      cid,
      this.before(cid),
      pin && { ...pin, claims: withOwnersJoined(pin.claims) },
    ])
  }

  /** Whatever is planned, the content of a version stays pinned. Only the commands of names end that claim. */
  put(cid: string, planned: ClaimedPin | undefined): void {
    const [before, terms] = [this.get(cid), termsOfVersions(this.tree, cid)]
    const pin = before && terms ? withTerms(planned ?? { ...before, claims: [] }, VERSIONS, terms) : planned
    const ended = namesClaiming(before).filter((name) => claimOf(pin, byName(name)) === undefined)
    this.pins.set(cid, pin)
    for (const name of ended) {
      const follow = this.follow(name)
      if (follow?.next === cid) this.keepForOwner(name, follow.held)
      if (follow?.held === cid || follow?.next === cid) this.unfollow(name)
    }
  }

  follow(name: string): Follow | undefined {
    return this.#follows.has(name) ? (this.#follows.get(name) ?? undefined) : follows.get(this.tree, name)
  }

  /** Starts to follow a name at a version. The caller gives that version the name's claim. */
  startFollowing(name: string, held: string): void {
    this.#setFollow(name, { held, isOurs: false, next: null })
  }

  /** Has a followed name claim a version beside the one that it holds, and give up a version that it was moving to. */
  aimAt(name: string, cid: string): void {
    const follow = this.follow(name)!
    const source = this.source(follow.held)
    if (source === undefined) return this.unfollow(name)
    const by = byName(name)
    if (cid !== follow.held && claimOf(this.get(cid), by) === undefined) {
      const known = this.get(cid)
      const target = described(known, known === undefined ? inherited(source) : {}, by)
      this.pins.set(cid, withAtLeast(target, by, termsOf(claimOf(source, by) ?? strongestTerms(source.claims))))
    }
    this.#setFollow(name, { ...follow, next: cid === follow.held ? null : cid })
  }

  /** Has a followed name hold another version, and give up the one before. */
  moveTo(name: string, cid: string): void {
    this.aimAt(name, cid)
    if (this.follow(name) !== undefined) this.startFollowing(name, cid)
  }

  unfollow(name: string): void {
    this.#setFollow(name, null)
  }

  /**
   * Returns the records of names that change. `isOurs` tells whether a pin without stored claims goes with the name.
   *
   * @param options.isPlain - for `name-follow`, to which `next` means that nobody else claims that version
   */
  followChanges({ isPlain = false } = {}): FollowChange[] {
    const touched = [...this.pins.keys()].flatMap((cid) => followersOf(this.tree, cid).map(([name]) => name))
    return [...new Set([...this.#follows.keys(), ...touched])].flatMap((name) => {
      const [was, follow] = [follows.get(this.tree, name) ?? null, this.follow(name)]
      const is = follow === undefined ? null : { ...follow, isOurs: isOnlyForNames(this.get(follow.held)) }
      if (isPlain && typeof is?.next === 'string' && !isOnlyForNames(this.get(is.next))) is.next = null
      return isSameFollow(was, is) ? [] : [{ name, was, is }]
    })
  }

  /** Gives the owner the same claim as a name has on a version, so that the version stays when the name leaves it. */
  keepForOwner(name: string, cid: string): void {
    const pin = this.get(cid)
    const claim = claimOf(pin, byName(name))
    if (claim !== undefined) this.pins.set(cid, withAtLeast(pin!, OWNER, termsOf(claim)))
  }

  #setFollow(name: string, follow: Follow | null): void {
    const before = this.follow(name)
    this.#follows.set(name, follow)
    for (const cid of [before?.held, before?.next]) {
      if (typeof cid !== 'string' || cid === follow?.held || cid === follow?.next) continue
      const pin = this.get(cid)
      if (pin !== undefined)
        this.pins.set(
          cid,
          without(pin, ({ by }) => by === byName(name)),
        )
    }
  }
}
