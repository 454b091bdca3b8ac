// This code also runs in a browser.
import type { PeerId, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { sendCall } from '../../../protocols/calls/client.ts'
import { BULK_CALLS_PROTOCOL, CALLS_PROTOCOL } from '../../../protocols/calls/constants.ts'
import type { Head } from '../../../protocols/calls/wire.ts'
import { fromElsewhere, kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, messageOf, type ErrorDetails } from '../../../protocols/shared/errors.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { holds, NOBODY } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { isRepeatable, limitsOf } from '../../base/http/peer-route.ts'
import { rightText } from '../../base/http/right-list.ts'
import type { DocumentOf, GivenParams, Route, RowOf } from '../../base/http/route.ts'
import { decodeAnswer, encodeBody, keyOf } from './bodies.ts'

const OPEN_TIMEOUT_MS = 10_000

export interface CallingNode {
  network: Pick<NodeContext['network'], 'libp2p' | 'connect' | 'status'>
  membership?: Pick<NodeContext['membership'], 'limitOf' | 'member' | 'self'> | undefined
}
export type ItemOf<R extends Route> = R['answers'] extends { bytes: object } ? Uint8Array : RowOf<R>

export interface CallOptions {
  signal: AbortSignal
  /** The caller of this node's API for whom the call is made. The peer then also applies the limits of its token. */
  caller?: Caller
  /** The time limit for dialling. */
  openMs?: number
  /** Replaces the route's limit, if the caller knows that the answer is smaller. */
  maxAnswerBytes?: number
  /** Is called before the first byte is sent. A call that is cancelled earlier has had no effect. */
  onSend?(): void
}

/**
 * Calls a route of a peer that answers with a document. It dials the peer if necessary.
 *
 * @throws {CodedError} the peer's error, E_ABORTED, or a failure from protocols/calls/spec.md
 */
export async function callNode<R extends Route>(
  node: CallingNode,
  peer: PeerId | string,
  route: R,
  params: GivenParams<R>,
  options: CallOptions,
): Promise<DocumentOf<R>> {
  const documents: unknown[] = []
  for await (const document of streamNode(node, peer, route, params, options)) if (documents.push(document) > 1) break
  if (documents.length === 1) return documents[0] as DocumentOf<R>
  throw new CodedError('E_FRAME_SCHEMA', `${nameOf(node, `${peer}`)} did not answer ${route.path} with one document`)
}

/** Like `callNode`, for rows or bytes. The caller must bound their number. Leaving the loop cancels the call. */
export async function* streamNode<R extends Route>(
  node: CallingNode,
  peer: PeerId | string,
  route: R,
  params: GivenParams<R>,
  options: CallOptions,
): AsyncGenerator<ItemOf<R>> {
  const { maxBytes, maxAnswerBytes, silenceMs, waitMs } = limitsOf(route)
  const given = Object.entries(params).filter(([, value]) => value !== undefined)
  const [head, body] = [headOf(route, options.caller), encodeBody(route, Object.fromEntries(given))]
  if (body.length > maxBytes)
    throw new CodedError('E_FRAME_TOO_LARGE', `the request has ${body.length} bytes, and the limit is ${maxBytes}`)
  const stream = await open(node, typeof peer === 'string' ? peerIdFromString(peer) : peer, route, options)
  options.onSend?.()
  const messages = sendCall(stream, head, body, {
    signal: options.signal,
    maxAnswerBytes: options.maxAnswerBytes ?? maxAnswerBytes,
    ...(route.peers?.isBulk ? { silenceMs: waitMs, waitMs: Infinity } : { silenceMs, waitMs }),
    broken: (cause) => brokenOff(nameOf(node, `${peer}`), route, cause),
  })
  try {
    for await (const message of messages) yield decodeAnswer(route, message) as ItemOf<R>
  } catch (error) {
    throw withPlace(node, peer, error)
  }
}

/** The commands in the refusal of another operator are for that operator's nodes. */
function withPlace({ membership }: CallingNode, peer: PeerId | string, error: unknown): unknown {
  const cell = membership?.member(peer)?.cell
  if (!(error instanceof CodedError) || cell === undefined || cell === membership?.self.cell) return error
  // An error that has a cause was made on this node.
  if (error.hint === undefined || error.cause !== undefined) return error
  return new CodedError(error.code, error.message, { hint: fromElsewhere(error.hint, { on: 'cells', names: [cell] }) })
}

function headOf(route: Route, caller: Caller | undefined): Head {
  if (caller?.may === undefined) return { route: keyOf(route) }
  const { tokenName: name, tokenSigner: signer, subject = '', rights = [] } = caller
  const known = { ...(name !== undefined && { name }), ...(signer !== undefined && { signer }) }
  return { route: keyOf(route), token: { ...known, subject, rights: rights.map(rightText) } }
}

async function open(node: CallingNode, peer: PeerId, { peers }: Route, options: CallOptions): Promise<Stream> {
  const { network, membership } = node
  const peerId = peer.toString()
  const signal = anySignal([options.signal, AbortSignal.timeout(options.openMs ?? OPEN_TIMEOUT_MS)])
  try {
    if (network.libp2p.getConnections(peer).length === 0) await network.connect(peerId, signal)
    if (holds(membership?.limitOf(peer), peers?.needToAnswer ?? NOBODY))
      return await openStream(network.libp2p, peer, peers?.isBulk ? BULK_CALLS_PROTOCOL : CALLS_PROTOCOL, { signal })
  } catch (cause) {
    const name = nameOf(node, peerId)
    if (options.signal.aborted) throw new CodedError('E_ABORTED', 'cancelled', { cause })
    throw unreachable(`${name} cannot be reached: ${messageOf(cause)}`, cause)
  }
  throw new CodedError('E_FORBIDDEN', `${nameOf(node, peerId)} is a limited node, and has no right to answer this call`)
}

function brokenOff(name: string, route: Route, cause: unknown): CodedError {
  const message = `${name} did not finish its answer: ${messageOf(cause)}`
  if (isRepeatable(route)) return unreachable(message, cause, { kind: 'broken-off' })
  return new CodedError('E_OUTCOME_UNKNOWN', message, {
    hint: 'check whether the call took effect before you repeat it',
    cause,
  })
}

export function outdated(name: string): CodedError {
  return new CodedError('E_MEMBER_OUTDATED', `${name} runs an earlier release, which does not know this call`, {
    hint: `upgrade ${name}`,
  })
}

function unreachable(message: string, cause: unknown, details?: ErrorDetails): CodedError {
  return new CodedError('E_PEER_UNREACHABLE', message, {
    hint: `${kairos('peers')} shows the connections`,
    cause,
    details,
  })
}

function nameOf({ membership, network }: CallingNode, peerId: string): string {
  return membership?.member(peerId)?.name ?? network.status(peerId)?.name ?? peerId
}
