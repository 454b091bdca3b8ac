import { requestOf, type FeatureRequest } from '../../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ticker, type Task } from '../../../base/host/task.ts'
import type { JobStore, Entry } from './job-store.ts'
import { jobAssign, jobForget, jobReport, MAX_JOBS } from './commands.ts'
import { place, type Candidate } from './placement.ts'
import { RETENTION_MS } from './results.ts'
import { needOf, type Roster } from './roster.ts'
import type { Submitters } from './submitters.ts'

/** The first job of a cell waits this long for the offers of nodes that are still loading the feature. */
const OFFERS_WAIT_MS = 3000
const BATCH = 256
/** Jobs that have ended are forgotten early if they would leave less room than this for new ones. */
const KEPT_FREE = 1024

function failure({ id, turn }: Entry, how: 'final' | 'accident', cause: string, message: string): FeatureRequest {
  return requestOf(jobReport, { job: id, turn, how, end: { state: 'failed', cause, message } })
}

/** The leader's part: it assigns waiting jobs, takes jobs from lost nodes, and forgets old ones. */
export class Assigner {
  /** It rests until it is woken. Its runs never overlap, so no slot is given twice. */
  readonly task: Task
  readonly #node: NodeContext
  readonly #jobStore: JobStore
  readonly #roster: Roster
  readonly #submitters: Submitters
  #firstJobAt: number | undefined

  constructor(node: NodeContext, jobStore: JobStore, roster: Roster, submitters: Submitters) {
    this.#node = node
    this.#jobStore = jobStore
    this.#roster = roster
    this.#submitters = submitters
    this.task = ticker(
      node,
      'assign jobs',
      1000,
      () => this.#assign(),
      () => false,
    )
  }

  /** A failed proposal is planned again in the next run. */
  async #assign(): Promise<void> {
    const cell = this.#node.cellState!
    if (cell.isLeader) await Promise.allSettled(this.#plan().map((request) => cell.submit(request)))
  }

  #plan(): FeatureRequest[] {
    const open = this.#jobStore.open()
    const requests = this.#forgetting(open)
    if (open.length === 0) return requests
    const nodes = this.#roster.candidates()
    const isEarly = performance.now() - (this.#firstJobAt ??= performance.now()) < OFFERS_WAIT_MS
    if (isEarly && nodes.some(({ offer, absence }) => offer === undefined && absence === undefined)) return requests
    const moves: [string, number, string][] = []
    for (const job of open.toSorted((a, b) => Number(a.terms.isIdle) - Number(b.terms.isIdle))) {
      if (this.#submitters.withdrawalOf(job) !== undefined) continue
      const blocked = job.isAssigned ? this.#loss(job, nodes) : this.#dependency(job)
      if (typeof blocked === 'object' && requests.length < 64) requests.push(blocked)
      const node =
        blocked !== undefined || job.isAssigned || this.#jobStore.checkGate(job) ? undefined : place(needOf(job), nodes)
      if (node === undefined || moves.length === BATCH) continue
      node[job.terms.isIdle ? 'idle' : 'ordinary']++
      moves.push([job.id, job.turn, node.peerId])
    }
    return moves.length === 0 ? requests : [...requests, requestOf(jobAssign, { moves })]
  }

  #loss(job: Entry, nodes: readonly Candidate[]): FeatureRequest | undefined {
    if (nodes.some(({ peerId }) => peerId === job.node) && !this.#roster.isLost(job.node!)) return undefined
    return failure(job, 'accident', 'node', 'the node that ran the job was lost')
  }

  #dependency(job: Entry): FeatureRequest | 'waits' | undefined {
    const { after } = job.parsed
    const previous = after === undefined ? undefined : this.#jobStore.get(after)
    if (after === undefined || previous?.end?.state === 'done') return undefined
    if (previous !== undefined && previous.end === undefined) return 'waits'
    return failure(job, 'final', 'after', `the job ${after}, which it follows, has no result`)
  }

  #forgetting(open: readonly Entry[]): FeatureRequest[] {
    const all = this.#jobStore.all()
    const needed = new Set(open.map(({ parsed }) => parsed.after))
    // Forgetting a batch at once spares a command for each new job.
    const excess = all.length > MAX_JOBS - KEPT_FREE ? BATCH : 0
    const { clock } = this.#node
    const [crowdedOut, expired] = [clock.now() - 10_000, clock.cutoff(RETENTION_MS)]
    const ended = all
      .filter(({ id, end }) => end !== undefined && !needed.has(id))
      .sort((a, b) => a.changedMs - b.changedMs)
      .filter(({ changedMs }, at) => changedMs < (at < excess ? crowdedOut : expired))
      .slice(0, BATCH)
    return ended.length === 0
      ? []
      : [requestOf(jobForget, { ended: ended.map(({ id, turn }): [string, number] => [id, turn]) })]
  }
}
