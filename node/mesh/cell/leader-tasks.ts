import { requestOf, sleeps, type FeatureRequest } from '../../../consensus/cell-state/index.ts'
import type { Cell } from '../../../consensus/raft/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { Log } from '../../base/telemetry/log.ts'
import { ticker, type Scheduled, type Task } from '../../base/host/task.ts'
import type { Commands, Request } from './commands.ts'
import type { CellMachine } from './state/machine.ts'
import { currentMembers } from './members/membership-queries.ts'
import { DEFAULT_VOTERS, voterLimitOf, voterLimitSet } from './members/voter-limit.ts'

/** The leader retries its uncommitted commands at this interval. */
const RETRY_MS = 5_000

export interface LeaderTasksInit extends Scheduled {
  machine: Pick<CellMachine, 'tree' | 'markedIndex' | 'markedRoot'>
  commands: Pick<Commands, 'submit'>
  log: Pick<Log, 'debug'>
  /** Runs with each round on every member. */
  always?: () => unknown
  /** Undefined when this node did not found its cell. */
  founder: { readonly peerId: string; readonly incarnation: Uint8Array } | undefined
}

type Leading = Pick<Cell, 'status' | 'configuration'>

/** The commands that only the leader proposes: founding, the default limit on voters, promotions and checkpoints. */
export class LeaderTasks {
  readonly #init: LeaderTasksInit
  readonly #promoting = new Set<number>()
  #founding: Promise<void> | undefined
  #isLimiting = false
  #haveMembersChanged = false
  #checkpointed = 0
  #task: Task | undefined

  constructor(init: LeaderTasksInit) {
    this.#init = init
  }

  /** Defined while the founder is being added to the state. It never rejects. */
  get founding(): Promise<void> | undefined {
    return this.#founding
  }

  /** Runs the tasks now and periodically, because nothing else would trigger a retry in an idle cell. */
  start(cell: Leading, everyMs = RETRY_MS): void {
    this.run(cell)
    this.#task = ticker(this.#init, 'tend the cell', everyMs, () => this.run(cell))
    this.#task.start()
  }

  stop(): void {
    void this.#task?.stop()
  }

  run({ status, configuration }: Leading): void {
    this.#init.always?.()
    if (status.role !== 'leader') return
    this.#found()
    this.#limitVoters()
    this.#promote(configuration.voters)
    this.#checkpoint()
  }

  /** Called after each apply turn. It avoids `run`, which reads all members, unless they have changed. */
  applied(cell: Leading): void {
    if (this.#haveMembersChanged) this.run(cell)
    else if (cell.status.role === 'leader') this.#checkpoint()
    this.#haveMembersChanged = false
  }

  membersChanged(): void {
    this.#haveMembersChanged = true
  }

  /**
   * Adds the founder to the state. A new cell has no members, but its founder already votes under the first Raft id.
   */
  #found(): void {
    const { machine, founder } = this.#init
    if (founder === undefined || this.#founding !== undefined || currentMembers(machine.tree).length > 0) return
    this.#founding = this.#submit({ type: 'member-join', ...founder }).finally(() => (this.#founding = undefined))
  }

  /** The default limit is recorded once the cell has outgrown it, so that every leader applies the same one. */
  #limitVoters(): void {
    const [{ machine }, most] = [this.#init, DEFAULT_VOTERS]
    if (this.#isLimiting || voterLimitOf(machine.tree) !== undefined) return
    if (currentMembers(machine.tree).length <= most) return
    this.#isLimiting = true
    void this.#submit(requestOf(voterLimitSet, { most, isDefault: true })).then(() => (this.#isLimiting = false))
  }

  /** Records in the state which joining members have become voters. */
  #promote(voters: readonly number[]): void {
    const { tree } = this.#init.machine
    for (const { id, peerId, status } of currentMembers(tree)) {
      if (status !== 'joining' || sleeps(tree, peerId) || !voters.includes(id) || this.#promoting.has(id)) continue
      this.#promoting.add(id)
      void this.#submit({ type: 'member-promoted', raftId: id }).then(() => this.#promoting.delete(id))
    }
  }

  /** Proposes the leader's state root, so that every member can compare its own. A member that differs stops. */
  #checkpoint(): void {
    const { machine } = this.#init
    const index = machine.markedIndex
    if (index <= this.#checkpointed) return
    this.#checkpointed = index
    void this.#submit({ type: 'checkpoint', index, root: machine.markedRoot() })
  }

  /** Failures are only logged. If leadership is lost, the next leader takes over these tasks. */
  async #submit(request: Request | FeatureRequest): Promise<void> {
    await this.#init.commands.submit(request).catch((error: unknown) => {
      this.#init.log.debug('a word of the leader was not committed', { type: request.type, reason: messageOf(error) })
    })
  }
}
