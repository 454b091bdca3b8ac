import { setTimeout as delay } from 'node:timers/promises'
import { peerIdFromString } from '@libp2p/peer-id'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { callNode, streamNode } from '../../../mesh/calls/index.ts'
import { CallSender } from './call-sender.ts'
import type { AgentCall, Call, Results } from './calls.ts'
import { callAgents, pingHost } from './peer-routes.ts'
import { agentRecords, collectives, type AgentRecord } from './records.ts'

const OPEN_TIMEOUT_MS = 3000
const POLL_MS = 250
/** A former owner that is alive answers within this many polls. */
const POLLS_AFTER_MOVE = 4
/** After these the call has changed nothing. */
const NOT_HANDLED = [
  'E_AGENT_MOVED',
  'E_AGENT_NO_NODE',
  'E_PEER_UNREACHABLE',
  'E_NO_QUORUM',
  'E_CELL_BUSY',
  'E_NAME_KEY',
]
const UNKNOWN = ['E_OUTCOME_UNKNOWN', 'E_STOPPING']

type Node = Pick<NodeContext, 'network' | 'membership' | 'cellState'>

/** Brings a call to the node that can answer it. */
export class Router {
  readonly #node: Node
  readonly #barrier: () => Promise<void>
  readonly #answer: (call: Call) => Promise<unknown>
  readonly #senders = new Map<string, CallSender>()

  constructor(node: Node, barrier: () => Promise<void>, answer: (call: Call) => Promise<unknown>) {
    this.#node = node
    this.#barrier = barrier
    this.#answer = answer
  }

  /** @throws {CodedError} E_AGENT_UNKNOWN, E_NO_QUORUM */
  async find(name: string): Promise<AgentRecord> {
    const cell = this.#node.cellState!
    if (agentRecords.get(cell.tree, name) === undefined) await this.#barrier()
    const record = agentRecords.get(cell.tree, name)
    if (record !== undefined) return record
    const isCollective = collectives.get(cell.tree, name) !== undefined
    const hint = isCollective
      ? `use ${kairos('collective')}, or name a member such as ${name}.0`
      : `see ${kairos('agent ls')}`
    throw new CodedError('E_AGENT_UNKNOWN', `there is no agent ${name}`, { hint })
  }

  /** Calls one member, which may be this node. */
  async call<C extends Call>(peerId: string, call: C, signal: AbortSignal): Promise<Results[C['op']]> {
    type Result = Results[C['op']]
    if (peerId === this.#node.membership.self.peerId)
      return unlessAborted(this.#answer(call), signal) as Promise<Result>
    // The caller would rather look for a new owner than wait for a dial.
    if (this.#node.network.libp2p.getConnections(peerIdFromString(peerId)).length === 0)
      throw new CodedError('E_PEER_UNREACHABLE', 'the agent’s node cannot be reached: it is not connected')
    if (call.op === 'ping')
      return callNode(this.#node, peerId, pingHost, {}, { signal, openMs: OPEN_TIMEOUT_MS }) as Promise<Result>
    if (!this.#senders.has(peerId))
      this.#senders.set(
        peerId,
        new CallSender((calls, options) =>
          streamNode(this.#node, peerId, callAgents, { calls }, { ...options, openMs: OPEN_TIMEOUT_MS }),
        ),
      )
    return JSON.parse(await this.#senders.get(peerId)!.call(JSON.stringify(call), signal)) as Result
  }

  /** Calls an agent's owner, and follows the agent when it moves. A question is repeated only if that is safe. */
  async callOwner<C extends AgentCall>(call: C, timeoutMs: number, signal: AbortSignal): Promise<Results[C['op']]> {
    const deadline = performance.now() + timeoutMs
    let mayBeHandled = false
    const unknown = (cause: unknown): CodedError =>
      new CodedError(
        'E_OUTCOME_UNKNOWN',
        `${call.agent} may or may not have handled the message: ${messageOf(cause)}`,
        {
          hint: 'you can safely send it again with the same id, because an id is handled only once',
        },
      )
    for (let tries = 0; ; tries++) {
      try {
        if (tries > 0) await this.#barrier()
        return await this.#attempt(call, deadline, signal)
      } catch (error) {
        signal.throwIfAborted()
        const code = codeOf(error)
        mayBeHandled ||= call.op === 'ask' && (UNKNOWN.includes(code) || code === 'E_TIMEOUT')
        const isRepeatable = call.op !== 'ask' || call.id !== undefined
        if (code === 'E_MEMBER_OUTDATED' && mayBeHandled) throw unknown(error)
        if (!NOT_HANDLED.includes(code) && !UNKNOWN.includes(code) && code !== 'E_TIMEOUT') throw error
        const isAlone = code === 'E_NO_QUORUM' && this.#node.cellState!.leadership.leader === 0 && tries > 0
        const isOver = performance.now() >= deadline
        if (isOver && (code === 'E_TIMEOUT' || mayBeHandled)) throw late(call.agent, timeoutMs)
        if (isOver || isAlone || (mayBeHandled && !isRepeatable)) throw mayBeHandled ? unknown(error) : error
        await delay(backoffMs(tries, 10, POLL_MS), undefined, { signal })
      }
    }
  }

  async #attempt<C extends AgentCall>(call: C, deadline: number, signal: AbortSignal): Promise<Results[C['op']]> {
    const record = await this.find(call.agent)
    const { owner } = record
    const ended = new AbortController()
    const abort = (): void => ended.abort(signal.reason)
    let polls = 0
    const timer = setInterval(() => {
      const hasMoved = agentRecords.get(this.#node.cellState!.tree, call.agent)?.owner !== owner
      if (performance.now() >= deadline) ended.abort(new CodedError('E_TIMEOUT', 'the time limit has passed'))
      else if (hasMoved && ++polls > POLLS_AFTER_MOVE)
        ended.abort(new CodedError('E_OUTCOME_UNKNOWN', 'the agent has moved'))
    }, POLL_MS)
    signal.addEventListener('abort', abort)
    try {
      signal.throwIfAborted()
      return await this.call(owner, call, ended.signal)
    } finally {
      clearInterval(timer)
      signal.removeEventListener('abort', abort)
    }
  }
}

function late(name: string, timeoutMs: number): CodedError {
  return new CodedError(
    'E_TIMEOUT',
    `${name} did not answer within ${timeoutMs / 1000} s, but may still handle the message`,
    {
      hint: `${kairos('agent ls')} shows whether it is failing`,
    },
  )
}
