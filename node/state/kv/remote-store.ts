import * as dagCbor from '@ipld/dag-cbor'
import type { Stream } from '@libp2p/interface'
import { askKeys } from '../../../protocols/kv/index.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { askCell, type AskRules, askLast, type PeerNode } from '../../mesh/membership/index.ts'
import { checkRange, checkRequest, encodeRequest, isOperation, kvError } from './check.ts'
import { isPageable, pagedRange } from './listing.ts'
import { fullNodesOf, openKeyStream } from './peers.ts'
import { MAX_ANSWER_BYTES } from './responses.ts'
import type { Answers, Call, Store, Watch, WatchRequest, WatchResponse } from './types.ts'

const READS = new Set(['range', 'timeToLive', 'leases', 'status'])
const BROKEN = new Set(['E_KV_BROKEN', 'E_TIMEOUT', 'E_STREAM_CLOSED', 'E_FRAME_TRUNCATED', 'E_STOPPING'])
const ASKING: AskRules = {
  final: /^E_FORBIDDEN$/,
  nodes: fullNodesOf,
  failure(cell, failures) {
    const why = failures.length === 0 ? 'none is known' : messageOf(failures.at(-1)!.error)
    return new CodedError('E_PEER_UNREACHABLE', `no full node of the cell ${cell} serves keys: ${why}`, {
      hint: '`kairos peers` shows who is connected',
    })
  },
}

/** The keys of the cell on a light node, which asks a full node of the cell. */
export class RemoteStore implements Store {
  readonly #node: PeerNode
  readonly #stopped: AbortSignal

  constructor(node: PeerNode, stopped: AbortSignal) {
    this.#node = node
    this.#stopped = stopped
  }

  async call<C extends Call>(call: C, subject?: string, mayList = false): Promise<Answers[C['type']]> {
    if (isOperation(call)) checkRequest(call)
    try {
      let answer: Answers[C['type']] | undefined
      for await (const message of this.#ask<Answers[C['type']]>(call, this.#stopped, subject)) answer = message
      if (answer === undefined) throw kvError('E_KV_BROKEN')
      return answer
    } catch (cause) {
      if (mayList && call.type === 'range' && codeOf(cause) === 'E_KV_TOO_LARGE' && isPageable(call))
        return (await pagedRange(call, (page) => this.call({ ...page, type: 'range' }, subject))) as Answers[C['type']]
      if (READS.has(call.type) || !BROKEN.has(codeOf(cause))) throw cause
      const details = { hint: 'look whether it took effect before you try again', cause }
      throw new CodedError(
        'E_OUTCOME_UNKNOWN',
        'the full node did not answer: the request may have been applied',
        details,
      )
    }
  }

  watch(request: WatchRequest, signal: AbortSignal): Watch {
    checkRange(request)
    const progress = { isDue: false }
    const responses = this.#follow(request, progress, anySignal([signal, this.#stopped]))
    return { responses, requestProgress: () => void (progress.isDue = true) }
  }

  /** When the full node fails, the watch continues on another one from the first revision that was not delivered. */
  async *#follow(
    request: WatchRequest,
    progress: { isDue: boolean },
    signal: AbortSignal,
  ): AsyncGenerator<WatchResponse> {
    let startRevision = Math.max(0, request.startRevision ?? 0)
    let isCreated = false
    for (let failures = 0; ; failures++) {
      try {
        const call = { ...request, type: 'watch', startRevision, progressNotify: true, requireLeader: true }
        for await (const response of this.#ask<WatchResponse>(call, signal)) {
          const { created, revision, events, compactRevision, resumeRevision } = response
          if (compactRevision !== undefined || resumeRevision !== undefined) return yield response
          if (!created || startRevision === 0) startRevision = Math.max(startRevision, revision + 1)
          if (!created) failures = 0
          if (created ? !isCreated : events.length > 0 || progress.isDue || request.progressNotify) yield response
          if (!created && events.length === 0) progress.isDue = false
          isCreated = true
        }
        throw kvError('E_KV_BROKEN')
      } catch (error) {
        signal.throwIfAborted()
        if (failures >= 3 || !(BROKEN.has(codeOf(error)) || codeOf(error) === 'E_NO_QUORUM')) throw error
      }
    }
  }

  async *#ask<T>(call: object, signal: AbortSignal, subject?: string): AsyncGenerator<T> {
    const question = { body: encodeRequest(call), ...(subject !== undefined && { subject }) }
    const asked = { peer: '' }
    try {
      const options = { signal, maxBytes: 2 * MAX_ANSWER_BYTES }
      for await (const message of askKeys((ended) => this.#open(asked, ended), question, options))
        yield dagCbor.decode<T>(message)
    } catch (error) {
      if (BROKEN.has(codeOf(error)) || /^E_(NO_QUORUM|OUTCOME_UNKNOWN)$/.test(codeOf(error)))
        askLast(this.#node, ASKING, this.#node.membership.self.cell, asked.peer)
      throw error
    }
  }

  #open(asked: { peer: string }, signal: AbortSignal): Promise<Stream> {
    return askCell(this.#node, ASKING, { cell: this.#node.membership.self.cell, signal }, (peer) => {
      asked.peer = peer.toString()
      return openKeyStream(this.#node, peer, signal)
    })
  }
}
