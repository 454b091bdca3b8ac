import type { z } from 'zod'
import type { Member } from '../../../protocols/admission/types.ts'
import { defineRoute, type Answers, type ParamsOf, type Route } from './route.ts'
import { serve, type Answer, type Call, type Handler } from './serve.ts'

/** The paths of the routes that only peers can call begin with this, and go on with the name of their feature. */
export const PEER_PATH = '/peer/'

/** `cell` means the full and light nodes of the callee's cell, and `mesh` means every member. */
export type Callers = 'full nodes of the cell' | 'cell' | 'full nodes' | 'mesh'

/** Which peers may call a route, and within which limits (protocols/calls/spec.md). */
export interface PeerRule {
  from: Callers
  /** What a limited member needs to call. The default is the route's action. Without both, it is refused. */
  need?: readonly string[] | 'everybody'
  /** What a limited member needs to be called. By default, no node calls one. */
  needToAnswer?: readonly string[] | 'everybody'
  /** The call does no harm if it runs twice, so it may go to another node after it has broken off. A GET always is. */
  isRepeatable?: true
  /** A light node runs its own handler, which calls the cell. Otherwise it passes a route of the `cell` on as it is. */
  isPreparedLocally?: true
  /** The answer is content, so it counts against the limits of the line. */
  isBulk?: true
  /** The size of the parameters. */
  maxBytes?: number
  /** The size of the document, of one row or of one chunk. */
  maxAnswerBytes?: number
  /** The calls of one peer at a time. The own cell, and all other cells together, get 16 times as many. */
  atOnce?: number
  /** The longest time without a sign of life. */
  silenceMs?: number
  /** The longest time that a peer which is alive may take for 256 KiB of its answer. */
  waitMs?: number
}

const DEFAULTS = { maxBytes: 16_384, maxAnswerBytes: 1_048_576, atOnce: 32, silenceMs: 30_000, waitMs: 600_000 }

/** The rule of the routes behind `--peer`, with which the owner of a full node looks after every node of its cell. */
export const FOR_OWNERS: PeerRule = {
  from: 'full nodes of the cell',
  need: [],
  needToAnswer: 'everybody',
  waitMs: Infinity,
}

export function limitsOf(route: Route): typeof DEFAULTS {
  if (isForPeersOnly(route)) return { ...DEFAULTS, ...route.peers }
  const maxBytes = route.method === 'GET' ? DEFAULTS.maxBytes : (route.maxBodyBytes ?? 1_048_576)
  return { ...DEFAULTS, maxBytes, maxAnswerBytes: 16_777_216, ...route.peers }
}

export const isRepeatable = ({ method, peers }: Route): boolean => method === 'GET' || peers?.isRepeatable === true
export const isForPeersOnly = ({ path }: Route): boolean => path.startsWith(PEER_PATH)

interface PeerRouteInit<P, A> extends PeerRule {
  /** `FEATURE/NAME`, with the name of the feature whose `peerRoutes` has the route. */
  name: string
  summary: string
  /** Parameters and answers travel as dag-cbor, so they may hold bytes and CIDs, but not `undefined`. */
  params: P
  /** One of `document`, `rows` and `bytes`. */
  answers: A
}

/** Defines a route that is no part of the HTTP API. A route of the API gets the field `peers` instead. */
export function definePeerRoute<P extends z.ZodObject, A extends Answers>(init: PeerRouteInit<P, A>): Route<P, A> {
  const { name, summary, params, answers, ...peers } = init
  const method = peers.isRepeatable ? 'GET' : 'POST'
  return defineRoute({ method, path: PEER_PATH + name, policy: 'none', summary, params, answers, peers })
}

/** Like `serve`, for a route that only peers can call. The handler is told which one calls. */
export function servePeer<R extends Route>(
  route: R,
  handle: (call: Call<ParamsOf<R>>, peer: Member) => Answer<R> | Promise<Answer<R>>,
): Handler {
  return serve(route, (call) => handle(call, call.caller.peer!))
}
