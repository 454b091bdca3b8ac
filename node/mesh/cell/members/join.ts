import type { PeerId } from '@libp2p/interface'
import { kairos, RECOVER, suggest } from '../../../../protocols/shared/advice.ts'
import { requestJoin, type OpenStream } from '../../../../protocols/raft/index.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import type { Log } from '../../../base/telemetry/log.ts'

const RETRY_MS = 500
const IF_LOST = suggest`if all are lost for good, run ${RECOVER}`
const START_VOTERS = suggest`start the voters of the cell; ${IF_LOST}`

export interface JoinInit {
  incarnation: Uint8Array
  open: OpenStream
  /** Full nodes of this cell that are connected now. */
  members: () => PeerId[]
  signal: AbortSignal
  log: Log
  /** Reports why the node has not joined yet. */
  onProblem: (problem: CodedError) => void
  /** Returns the problem to report while no member is connected, if that is expected. */
  alone?: () => CodedError | undefined
}

/**
 * Asks the cell for a raft id until a member gives one.
 *
 * @returns the id; undefined when the signal aborted
 */
export async function joinCell(init: JoinInit): Promise<number | undefined> {
  const { signal, log, incarnation } = init
  while (!signal.aborted) {
    const members = init.members()
    if (members.length === 0) init.onProblem(init.alone?.() ?? nobody())
    for (const peer of members) {
      try {
        const answer = await requestJoin(init.open, peer, incarnation, { signal, timeoutMs: 5000 })
        if (answer.type === 'joined') return answer.raftId
        const hint = answer.code === 'E_NO_QUORUM' ? START_VOTERS : undefined
        init.onProblem(new CodedError(answer.code, `the cell refuses to admit this node: ${answer.message}`, { hint }))
      } catch (error) {
        if (signal.aborted) return undefined
        log.debug('a member did not answer the request to join', { peer: peer.toString(), reason: messageOf(error) })
        // A member without a leader may wait longer for one than this request lasts.
        const message = `no member answers the request to join: ${messageOf(error)}`
        init.onProblem(new CodedError(codeOf(error), message, { hint: START_VOTERS }))
      }
    }
    await rest(RETRY_MS, signal)
  }
  return undefined
}

function nobody(): CodedError {
  return new CodedError('E_NO_QUORUM', 'no other member of the cell is connected, so this one cannot join it', {
    hint: suggest`start a member of the cell, or connect to one with ${kairos('peer connect')}; ${IF_LOST}`,
  })
}
