import type { Tree } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { byRanks, certifiedName, rosterOf } from '../../../mesh/cell/index.ts'
import { agentRecords } from './records.ts'
import { settingsOf, type Settings } from './settings.ts'

type Wishes = Pick<Settings, 'labels' | 'near'>

/** `obstacle` says why the member takes no agent at all. */
type Place = ReturnType<typeof rosterOf>[number] & { obstacle?: string | undefined }

function statusOf({ draining, status, isQuarantined, sleeps }: Place): string | undefined {
  if (draining) return 'is being drained'
  if (sleeps) return 'sleeps'
  if (status === 'joining') return 'is still joining'
  return isQuarantined ? 'is in quarantine' : undefined
}

/** Chooses owners among the members of the cell, for one round of decisions. */
export class Placement {
  readonly #tree: Tree
  readonly #places: Place[]
  #loads: Map<string, number> | undefined
  /** The agents that this round's decisions have given to each member. */
  readonly #added = new Map<string, number>()

  /** @param absence - says why a member cannot run agents now, as far as this node has observed it */
  constructor(tree: Tree, absence: (peerId: string) => string | undefined) {
    this.#tree = tree
    this.#places = rosterOf(tree).map((one) => ({ ...one, obstacle: statusOf(one) ?? absence(one.peerId) }))
  }

  /** Changes whenever a decision could. */
  get fingerprint(): string {
    return JSON.stringify(this.#places.map(({ peerId, labels, obstacle }) => [peerId, [...labels], obstacle]))
  }

  /** The members that can take agents. */
  get available(): string[] {
    return this.#places.filter(({ obstacle }) => obstacle === undefined).map(({ peerId }) => peerId)
  }

  /**
   * Chooses agents that move to a newcomer, each from the busiest member that has at least two agents more. No agent goes
   * to a member that suits it less.
   *
   * @returns their names
   */
  spreadTo(newcomer: string, limit: number): string[] {
    const loadOf = (peerId: string): number => this.#loadOf(peerId)
    const movable = [...agentRecords.entries(this.#tree)].filter(([, agent]) => {
      const wishes = settingsOf(agent)
      const isWorse = this.#isFar(newcomer, wishes) && !this.#isFar(agent.owner, wishes)
      return this.obstacle(newcomer, wishes) === undefined && !isWorse
    })
    const byOwner = Map.groupBy(movable, ([, { owner }]) => owner)
    const chosen: string[] = []
    while (chosen.length < limit) {
      const [busiest] = [...byOwner].filter(([, some]) => some.length > 0).sort(([a], [b]) => loadOf(b) - loadOf(a))
      if (busiest === undefined || loadOf(busiest[0]) - loadOf(newcomer) < 2) break
      const [owner, some] = busiest
      chosen.push(some.pop()![0])
      this.#add(owner, -1)
      this.#add(newcomer, 1)
    }
    return chosen
  }

  #isFar(peerId: string, { near }: Wishes): boolean {
    return near !== undefined && this.#places.find((one) => one.peerId === peerId)?.labels.get('region') !== near
  }

  /** Says why a member cannot own an agent. */
  obstacle(peerId: string, { labels = {} }: Wishes): string | undefined {
    const place = this.#places.find((one) => one.peerId === peerId)
    if (place === undefined) return 'is not a member of the cell'
    const lacking = Object.entries(labels).find(([key, value]) => place.labels.get(key) !== value)
    return place.obstacle ?? (lacking && `lacks the label ${lacking.join('=')}`)
  }

  /** Prefers the wished region, and then the member with the fewest agents. */
  choose(wishes: Wishes, except?: string): string | undefined {
    const [best] = this.#able(wishes, except).sort(
      byRanks(({ peerId }) => [Number(this.#isFar(peerId, wishes)), this.#loadOf(peerId)]),
    )
    if (best !== undefined) this.#add(best.peerId, 1)
    return best?.peerId
  }

  /** @throws {CodedError} E_AGENT_NO_NODE with the reason of each member */
  require(wishes: Wishes, except?: string): string {
    this.requireAny(wishes, except)
    return this.choose(wishes, except)!
  }

  /** Throws as `require` does, but chooses nobody. */
  requireAny(wishes: Wishes, except?: string): void {
    if (this.#able(wishes, except).length > 0) return
    const reasons = this.#places.map(
      ({ peerId }) => `${certifiedName(this.#tree, peerId) || peerId} ${this.obstacle(peerId, wishes) ?? 'has it now'}`,
    )
    throw new CodedError('E_AGENT_NO_NODE', `no node can take the agent: ${reasons.join('; ')}`, {
      hint: `${kairos('member ls')} shows the members and their labels`,
    })
  }

  #able(wishes: Wishes, except: string | undefined): Place[] {
    return this.#places.filter(({ peerId }) => peerId !== except && this.obstacle(peerId, wishes) === undefined)
  }

  /** Counting reads every agent's record, so it waits until two members are compared. */
  #loadOf(peerId: string): number {
    return ((this.#loads ??= this.#count()).get(peerId) ?? 0) + (this.#added.get(peerId) ?? 0)
  }

  #add(peerId: string, agents: number): void {
    this.#added.set(peerId, (this.#added.get(peerId) ?? 0) + agents)
  }

  #count(): Map<string, number> {
    const loads = new Map<string, number>()
    for (const [, { owner }] of agentRecords.entries(this.#tree)) loads.set(owner, (loads.get(owner) ?? 0) + 1)
    return loads
  }
}
