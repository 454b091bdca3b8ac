import { requestOf, type Tree } from '../../../../../consensus/cell-state/index.ts'
import type { CellState } from '../../../../mesh/cell/index.ts'
import { MAX_AGENTS } from '../limits.ts'
import { agentRecords, collectives, heads, isPaused, memberName, queues, type Queue } from '../records.ts'
import { collectiveDeal, freePlaces } from './commands.ts'

/** A collective shrinks when it has had too many members for this long. */
const SHRINK_AFTER_MS = 30_000

/** The messages in the queue and in the mailboxes of the members. */
export function waitingIn(tree: Tree, name: string, { first, next }: Queue): number {
  const length = collectives.get(tree, name)?.size ?? 0
  const mailboxes = Array.from({ length }, (_, at) => heads.get(tree, memberName(name, at))?.[2] ?? 0)
  return mailboxes.reduce((sum, waiting) => sum + waiting, next - first)
}

/** The fewest active members among whom one is not paused, or 0 if all are. Otherwise a short queue would never move. */
function fewestToWork(tree: Tree, name: string): number {
  const { size } = collectives.get(tree, name)!
  for (let at = 0; at < size; at++) if (!isPaused(tree, memberName(name, at))) return at + 1
  return 0
}

/** On the leader, it assigns the queues to members, and adapts the number of active members to the waiting messages. */
export class Dispatcher {
  readonly #cell: Pick<CellState, 'tree' | 'isLeader' | 'submit'>
  readonly #now: () => number
  /** When each collective last needed all of its active members. */
  readonly #needed = new Map<string, number>()
  #isDealing = false

  constructor(cell: Pick<CellState, 'tree' | 'isLeader' | 'submit'>, now = () => performance.now()) {
    this.#cell = cell
    this.#now = now
  }

  /** Deals until nothing is left to deal. A call during another returns at once. */
  async dispatch(): Promise<void> {
    if (this.#isDealing) return
    if (!this.#cell.isLeader || queues.use(this.#cell.tree).keys === 0) return this.#needed.clear()
    this.#isDealing = true
    try {
      for (let isMoving = true; isMoving && this.#cell.isLeader;) {
        const rounds = [...queues.entries(this.#cell.tree)].map(([name, queue]) => this.#round(name, queue))
        isMoving = (await Promise.allSettled(rounds)).some((round) => round.status === 'fulfilled' && round.value)
      }
      for (const name of this.#needed.keys()) if (!queues.get(this.#cell.tree, name)) this.#needed.delete(name)
    } finally {
      this.#isDealing = false
    }
  }

  /** @returns whether messages have left the queue */
  async #round(name: string, queue: Queue): Promise<boolean> {
    const { tree } = this.#cell
    const room = collectives.get(tree, name)!.size + MAX_AGENTS - agentRecords.use(tree).keys
    const fewest = queue.first < queue.next ? fewestToWork(tree, name) : 0
    const wanted = Math.max(Math.ceil(waitingIn(tree, name, queue) / queue.perMember), fewest)
    const needed = Math.max(Math.min(wanted, queue.max, room), queue.min)
    if (needed >= queue.active || !this.#needed.has(name)) this.#needed.set(name, this.#now())
    const mayChange = needed > queue.active || this.#now() - this.#needed.get(name)! >= SHRINK_AFTER_MS
    const active = mayChange ? needed : queue.active
    if (active === queue.active && (queue.first === queue.next || freePlaces(tree, name, active).length === 0))
      return false
    await this.#cell.submit(requestOf(collectiveDeal, { name, active }))
    const after = queues.get(this.#cell.tree, name)
    return after !== undefined && after.first > queue.first
  }
}
