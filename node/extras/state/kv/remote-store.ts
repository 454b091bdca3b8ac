import * as dagCbor from '@ipld/dag-cbor'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { streamCell } from '../../../mesh/calls/index.ts'
import type { PeerNode } from '../../../mesh/membership/index.ts'
import { checkRange, checkRequest, encodeRequest, isOperation } from './check.ts'
import { isPageable, pagedRange } from './listing.ts'
import { readKeys, writeKeys } from './peer-routes.ts'
import type { Answers, Call, Store, Watch, WatchRequest, WatchResponse } from './types.ts'

const READS = new Set(['range', 'timeToLive', 'leases', 'status', 'watch'])
const OPEN_MS = 5000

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
      if (answer === undefined) throw new CodedError('E_FRAME_SCHEMA', 'the full node gave an empty answer')
      return answer
    } catch (cause) {
      if (mayList && call.type === 'range' && codeOf(cause) === 'E_KV_TOO_LARGE' && isPageable(call))
        return (await pagedRange(call, (page) => this.call({ ...page, type: 'range' }, subject))) as Answers[C['type']]
      throw cause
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
        throw new CodedError('E_PEER_UNREACHABLE', 'the full node has ended the watch')
      } catch (error) {
        signal.throwIfAborted()
        if (failures >= 3 || !/^E_(PEER_UNREACHABLE|NO_QUORUM)$/.test(codeOf(error))) throw error
      }
    }
  }

  async *#ask<T>(call: { type: string }, signal: AbortSignal, subject?: string): AsyncGenerator<T> {
    const [route, params] = [READS.has(call.type) ? readKeys : writeKeys, { body: encodeRequest(call), subject }]
    for await (const message of streamCell(this.#node, route, params, { signal, openMs: OPEN_MS }))
      yield dagCbor.decode<T>(message)
  }
}
