import { featureMapKeys, requestOf } from '../../../../consensus/cell-state/index.ts'
import { peerIdFromString } from '@libp2p/peer-id'
import { currentMembers, type AttestingState } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { agentForget, agentMove, collectiveFit } from './commands.ts'
import { noteGrantIndexes } from './grantors.ts'
import { DISCONNECTED_TIMEOUT_MS, MAX_BATCH, OWNER_TIMEOUT_MS, RETRY_WINDOW_MS } from './limits.ts'
import { Placement } from './placement.ts'
import { agentRecords, codeParts, collectives, ids } from './records.ts'
import type { Router } from './router.ts'
import { settingsOf } from './settings.ts'

const RECORDS = featureMapKeys('agents')
const MEMBERS_AT_ONCE = 64
const IDS_AT_ONCE = 4096
/** A member that has returned gets agents only when it has stayed this long, and then only a few each second. */
const SETTLE_MS = 10_000
const SPREAD_AT_ONCE = 4
const OFF = 'has agents turned off'

type Move = [name: string, generation: number, owner: string]
type Node = Pick<NodeContext, 'network' | 'membership' | 'clock' | 'log'>

/** Places agents. On the leader it also moves them off members that are lost or drained and onto those that return, and removes leftovers. */
export class Supervisor {
  readonly #node: Node
  readonly #cell: AttestingState
  readonly #router: Router
  readonly #isEnabled: boolean
  /** When each member last answered the leader, and whether it runs agents. */
  readonly #heard = new Map<string, { at: number; isEnabled: boolean }>()
  #leading: { term: number; since: number; lastPing: number } | undefined
  /** The fingerprint of the placement under which no agent had to move. */
  #calm: string | undefined
  /** The members that were available in the last round. */
  #available: string[] | undefined
  /** The members that have returned or joined, with the time of their next share of agents. */
  readonly #newcomers = new Map<string, number>()
  #lastId: string | undefined
  /** Whether every agent whose settings name no token has the index of its grant. */
  #isNoted = false

  constructor(node: Node, cell: AttestingState, router: Router, isEnabled: boolean) {
    this.#node = node
    this.#cell = cell
    this.#router = router
    this.#isEnabled = isEnabled
  }

  onChange(keys?: readonly string[]): void {
    if (keys?.some((key) => key.startsWith(RECORDS)) ?? true) [this.#calm, this.#isNoted] = [undefined, false]
  }

  /** For new owners, which must be connected now. */
  placement(): Placement {
    return new Placement(
      this.#cell.tree,
      (peerId) => this.#absence(peerId) ?? (this.#isConnected(peerId) ? undefined : 'is not connected'),
    )
  }

  /** Asks the members whether they are there. The node calls this every second, without waiting for `supervise`. */
  ping(): void {
    const now = performance.now()
    const { term } = this.#cell.leadership
    if (!this.#cell.isLeader || agentRecords.use(this.#cell.tree).keys === 0) {
      this.#leading = undefined
      return this.#heard.clear()
    }
    // A leader that was paused itself has not heard anybody.
    if (this.#leading?.term !== term || now - this.#leading.lastPing > OWNER_TIMEOUT_MS / 2)
      this.#leading = { term, since: now, lastPing: now }
    this.#leading.lastPing = now
    for (const { peerId } of currentMembers(this.#cell.tree))
      this.#router.call(peerId, { op: 'ping' }, AbortSignal.timeout(OWNER_TIMEOUT_MS)).then(
        (isEnabled) => this.#heard.set(peerId, { at: performance.now(), isEnabled }),
        () => undefined,
      )
  }

  async supervise(): Promise<void> {
    if (!this.#cell.isLeader) return this.#follow()
    if (!this.#isNoted) {
      this.#isNoted = true
      await noteGrantIndexes(this.#cell).catch(() => (this.#isNoted = false))
    }
    const present = new Placement(this.#cell.tree, (peerId) => this.#absence(peerId))
    if (present.fingerprint !== this.#calm) await this.#rescue(present)
    await this.#spread()
    for (const [name, { size, count, isStopping }] of collectives.entries(this.#cell.tree))
      if (size !== count || isStopping) await this.fit(name).catch(() => undefined)
  }

  /** Adds or removes members until a collective has its wanted size. */
  async fit(name: string): Promise<void> {
    for (;;) {
      const collective = collectives.get(this.#cell.tree, name)
      if (collective === undefined || (collective.size === collective.count && !collective.isStopping)) return
      const placement = this.placement()
      const wishes = settingsOf(collective)
      const length = Math.min(MEMBERS_AT_ONCE, collective.count - collective.size)
      const owners = Array.from({ length }, () => placement.require(wishes))
      await this.#cell.submit(requestOf(collectiveFit, { name, owners }))
    }
  }

  /** Looks at the next ids, and forgets those that have expired. */
  async forgetIds(): Promise<void> {
    if (!this.#cell.isLeader) return
    const page = [...ids.entries(this.#cell.tree, this.#lastId).take(IDS_AT_ONCE)]
    this.#lastId = page.length === IDS_AT_ONCE ? page.at(-1)![0] : undefined
    const expired = page.filter(([, [until]]) => until <= this.#node.clock.earliest()).map(([key]) => key)
    while (expired.length > 0)
      await this.#cell.submit(requestOf(agentForget, { keys: expired.splice(0, MAX_BATCH), code: null }))
  }

  async forgetScripts(): Promise<void> {
    const { tree, isLeader } = this.#cell
    if (!isLeader) return
    const used = new Set([...agentRecords.entries(tree), ...collectives.entries(tree)].map(([, { code }]) => code))
    const firstParts = new Map(codeParts.keys(tree).map((key) => [key.split('/')[0]!, key]))
    for (const [code, key] of firstParts)
      if (!used.has(code) && codeParts.get(tree, key)![0] + RETRY_WINDOW_MS < this.#node.clock.earliest())
        await this.#cell.submit(requestOf(agentForget, { keys: [], code }))
  }

  #absence(peerId: string): string | undefined {
    if (peerId === this.#node.membership.self.peerId) return this.#isEnabled ? undefined : OFF
    if (this.#leading === undefined) return undefined
    const timeoutMs = this.#isConnected(peerId) ? OWNER_TIMEOUT_MS : DISCONNECTED_TIMEOUT_MS
    const { at = 0, isEnabled = true } = this.#heard.get(peerId) ?? {}
    if (performance.now() - Math.max(at, this.#leading.since) > timeoutMs) return 'does not answer'
    return isEnabled ? undefined : OFF
  }

  #isConnected(peerId: string): boolean {
    const { membership, network } = this.#node
    return peerId === membership.self.peerId || network.libp2p.getConnections(peerIdFromString(peerId)).length > 0
  }

  /**
   * Only a return or a join starts this, so an agent that a person has moved otherwise stays where it is. A member counts as
   * away as soon as it gets no new agents, even if it returns before its own agents would be moved.
   */
  async #spread(): Promise<void> {
    const now = performance.now()
    const placement = this.placement()
    const newcomers = this.#newcomers
    this.#noteNewcomers(placement, now)
    for (const [peerId, dueAt] of newcomers) {
      if (now < dueAt) continue
      const names = placement.spreadTo(peerId, SPREAD_AT_ONCE)
      if (names.length === 0) newcomers.delete(peerId)
      else {
        newcomers.set(peerId, now + 1000)
        const moves = names.map((name): Move => [name, agentRecords.get(this.#cell.tree, name)!.generation, peerId])
        return void (await this.#cell.submit(requestOf(agentMove, { moves })))
      }
    }
  }

  /** A follower remembers a newcomer for a while, because it may be elected before the leader has spread the agents. */
  #follow(): void {
    const now = performance.now()
    const placement = this.placement()
    // A node that has just started is a newcomer itself.
    this.#available ??= placement.available.filter((peerId) => peerId !== this.#node.membership.self.peerId)
    this.#noteNewcomers(placement, now)
    for (const [peerId, dueAt] of this.#newcomers) if (now > dueAt + SETTLE_MS) this.#newcomers.delete(peerId)
  }

  #noteNewcomers({ available }: Placement, now: number): void {
    for (const peerId of available)
      if (this.#available?.includes(peerId) === false) this.#newcomers.set(peerId, now + SETTLE_MS)
    this.#available = available
  }

  async #rescue(present: Placement): Promise<void> {
    const placement = this.placement()
    const moves: Move[] = []
    let isCalm = true
    for (const [name, agent] of agentRecords.entries(this.#cell.tree)) {
      const wishes = settingsOf(agent)
      if (present.obstacle(agent.owner, wishes) === undefined) continue
      isCalm = false
      const owner = placement.choose(wishes)
      if (owner !== undefined) moves.push([name, agent.generation, owner])
    }
    if (isCalm) this.#calm = present.fingerprint
    if (moves.length > 0)
      this.#node.log.forComponent('kairos:agents').info('agents move to other members', { count: moves.length })
    while (moves.length > 0) await this.#cell.submit(requestOf(agentMove, { moves: moves.splice(0, MAX_BATCH) }))
  }
}
