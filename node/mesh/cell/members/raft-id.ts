import type { MeshState } from '../../../../consensus/chain/types.ts'
import { FOUNDER_RAFT_ID } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { isFirstOfGenesis, isFirstOfRecord, isFounder, mayBeForgotten } from '../founding.ts'
import type { CellServiceInit } from '../init.ts'
import { joinCell, type JoinInit } from './join.ts'
import type { DurableLog } from '../log/log.ts'

/** Nodes redial a lost peer every 30 s, so any running member of the cell would have connected by this time. */
const UNTIL_DIALLED_MS = 45_000

export interface RaftIdentityInit extends Pick<CellServiceInit, 'membership' | 'store' | 'system'> {
  log: DurableLog
  asking: Omit<JoinInit, 'incarnation' | 'signal'>
}

/** Obtains this node's Raft id: from its log, by founding the cell, or by asking the members. */
export class RaftIdentity {
  readonly #init: RaftIdentityInit
  /** Aborts when this node should found the cell instead of joining it. */
  readonly #first = new AbortController()
  #isJoining = false
  /** Whether this node founds the cell if no member answers in time. */
  #mayBegin = false
  /** Whether the chain has no operator for this node's cell. */
  #isUnadmitted = false

  constructor(init: RaftIdentityInit) {
    this.#init = init
  }

  /** @returns undefined for a node that has to join */
  async known(): Promise<number | undefined> {
    const { membership, log } = this.#init
    const isFirst = isFirstOfGenesis(membership) || log.raftId === FOUNDER_RAFT_ID
    if (isFirst && (await mayBeForgotten(this.#init, log, (this.#init.system ?? machineTime)()))) {
      setTimeout(() => this.#first.abort(), UNTIL_DIALLED_MS).unref()
      this.#mayBegin = true
      return undefined
    }
    return (await isFounder(this.#init, log, isFirst)) || log.raftId > 0 ? log.raftId : undefined
  }

  /** @returns the id, which is durable; undefined when the signal aborted */
  async join(signal: AbortSignal): Promise<number | undefined> {
    const { log, asking } = this.#init
    const ask = (until: AbortSignal, more: Pick<JoinInit, 'alone'> = {}): Promise<number | undefined> =>
      joinCell({ ...asking, ...more, incarnation: log.incarnation, signal: until })
    this.#isJoining = true
    let raftId = await ask(anySignal([signal, this.#first.signal]), { alone: () => this.#whyAlone() })
    this.#isJoining = false
    if (raftId === undefined && !signal.aborted)
      raftId = (await isFounder(this.#init, log, true)) ? FOUNDER_RAFT_ID : await ask(signal)
    if (raftId === undefined || signal.aborted) return undefined
    if (log.raftId !== raftId) await log.setRaftId(raftId)
    return raftId
  }

  /** Called with each new state of the chain. If it lists this node first in a new cell, the node founds that cell. */
  recorded(state: Pick<MeshState, 'operators'>): void {
    const { membership } = this.#init
    this.#isUnadmitted = !state.operators.some(({ cell }) => cell === membership.self.cell)
    if (this.#isJoining && isFirstOfRecord(membership, state)) this.#first.abort()
  }

  #whyAlone(): CodedError | undefined {
    if (this.#mayBegin) return waits()
    return this.#isUnadmitted ? unadmitted(this.#init.membership.self) : undefined
  }
}

function unadmitted({ cell }: { cell: string }): CodedError {
  return new CodedError('E_NO_QUORUM', `the cell ${cell} starts only after the validators have admitted its operator`, {
    hint: `keep this node running; ${kairos('status')} says whose vote is awaited`,
    details: { kind: 'not-admitted' },
  })
}

function waits(): CodedError {
  const seconds = UNTIL_DIALLED_MS / 1000
  return new CodedError(
    'E_NO_QUORUM',
    `this node was set up a while ago and has no data, so it founds its cell ${seconds} s after its start, unless a member of that cell answers`,
    { hint: 'wait; if this node has lost its data, start another member of the cell meanwhile' },
  )
}
