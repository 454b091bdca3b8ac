/** Asks a node every question of questions.ts, over the connection of a real member and past that member's own checks. */
import { setTimeout as delay } from 'node:timers/promises'
import { inspect } from 'node:util'
import { CID } from 'multiformats/cid'
import { declaredTable } from '../../../node/base/host/catalog.ts'
import { PEER_PATH } from '../../../node/base/http/peer-route.ts'
import type { Route } from '../../../node/base/http/route.ts'
import { streamNode } from '../../../node/mesh/calls/index.ts'
import { query } from '../../../protocols/query/client.ts'
import { readFrames, writeFrame } from '../../../protocols/shared/frames.ts'
import { networkOf } from '../network/callee.ts'
import { OPENED, PROTOCOLS, QUERY_PARAMS, ROUTES, type Exchange, type Known, type Question } from './questions.ts'

/** Virtual times: a node that has anything to say has said it by then. */
const ANSWER_MS = 12_000
const MOMENT_MS = 50
/** A host fetches no more than this for one tenant at a time. */
const SLOW_AT_ONCE = 4
const ABSENT = 'bafyreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyaa'

export const isOpenToOtherCells = ({ peers }: Route): boolean => !peers!.from.endsWith('cell')

export class Stranger {
  /** By door, the codes of the errors that it has answered with, and `ok`. */
  readonly outcomes = new Map<string, Set<string>>()
  /** By CID, an answer that has shown that the block exists. */
  readonly telltales = new Map<string, string>()
  readonly #libp2p
  readonly #peer
  readonly #known: Known
  #bitswap: Buffer[] = []

  constructor(libp2p, peer, known: Omit<Known, 'peerId' | 'ownId'>) {
    this.#libp2p = libp2p
    this.#peer = peer
    this.#known = { ...known, peerId: `${peer}`, ownId: `${libp2p.peerId}` }
  }

  hear(protocol: string, bytes: Buffer): void {
    if (protocol.includes('bitswap')) this.#bitswap.push(bytes)
  }

  /** A route that is closed to other cells refuses before it reads its parameters. */
  async askRoutes(routes: Route[]): Promise<void> {
    const node = { network: networkOf(this.#libp2p) }
    const placeOf = ({ path }: Route) => Object.keys(ROUTES).indexOf(path.slice(PEER_PATH.length))
    for (const route of routes.toSorted((a, b) => placeOf(a) - placeOf(b))) {
      const isOpen = isOpenToOtherCells(route)
      await this.#ask(route.path, isOpen ? ROUTES[route.path.slice(PEER_PATH.length)] : () => [{}], (params) => {
        if (isOpen && !route.params.safeParse(params).success) throw new RangeError(`${route.path}: bad parameters`)
        return Array.fromAsync(streamNode(node, this.#peer, route, params, { signal: AbortSignal.timeout(ANSWER_MS) }))
      })
    }
  }

  /** @param isThorough - also asks the topics that are closed to other cells, and each topic through `select` */
  async askQueries(isThorough: boolean): Promise<void> {
    for (const [topic, { params = [], openTo }] of Object.entries(declaredTable('queries'))) {
      const ask = (what: string) => (given) => {
        const request = { what, params: what === topic ? given : { ...given, topic } }
        return Array.fromAsync(query(this.#libp2p, this.#peer, request, { signal: AbortSignal.timeout(ANSWER_MS) }))
      }
      for (const what of isThorough ? [topic, 'select'] : openTo ? [topic] : [])
        for (const question of [() => [{}], ...params.map((name) => QUERY_PARAMS[name])])
          await this.#ask(`query ${topic}`, question, ask(what))
    }
  }

  /** @param isThorough - also opens the protocols that have no question */
  async askProtocols(meshId: string, isThorough: boolean): Promise<void> {
    for (const [id, question] of Object.entries(PROTOCOLS)) {
      const send = (exchange) => this.#exchange(id.replace('MESH', meshId), exchange)
      if (question !== OPENED) await this.#ask(id, question, send)
      // A second stream of gossip would replace the one over which the member listens.
      else if (isThorough && !id.startsWith('/meshsub/')) await this.#ask(id, () => [undefined], send)
    }
  }

  /** Subscribes and grafts, which gossipsub by itself would do only for the topics of the member's own cell. */
  joinTopics(topics: string[]): void {
    const { pubsub } = this.#libp2p.services
    for (const topic of topics) pubsub.sendSubscriptions(`${this.#peer}`, [topic], true)
    for (const topic of topics) pubsub.sendGraft(`${this.#peer}`, [topic])
  }

  async #ask<T>(door: string, question: Question<T>, send: (one: T) => Promise<unknown>): Promise<void> {
    const outcomes = this.outcomes.get(door) ?? new Set()
    this.outcomes.set(door, outcomes)
    const answer = async (all: T[]) => {
      const answers = []
      for (const one of all)
        answers.push(
          await send(one).then(
            (value) => (outcomes.add('ok'), value),
            ({ code, name, message }) => (outcomes.add(code ?? name), `${code}: ${message}`),
          ),
        )
      return answers
    }
    if (typeof question === 'function') return void (await answer(question(this.#known)))
    const about = async (cid: CID) => withoutCid(await answer(question.about(cid, this.#known)), cid)
    const asked = [ABSENT, ...this.#known.cids].map((text) => CID.parse(text))
    const answers: string[] = []
    if (question.isSlow) answers.push(...(await Promise.all(asked.slice(0, SLOW_AT_ONCE).map(about))))
    else for (const cid of asked) answers.push(await about(cid))
    for (const [at, said] of answers.entries())
      if (said !== answers[0]) this.telltales.set(`${asked[at]}`, `${door} says ${said}, and not ${answers[0]}`)
  }

  async #exchange(protocol: string, exchange: Exchange | undefined): Promise<unknown> {
    const signal = AbortSignal.timeout(exchange === undefined ? MOMENT_MS : ANSWER_MS)
    const stream = await this.#libp2p.dialProtocol(this.#peer, protocol, { signal, runOnLimitedConnection: true })
    const frames: Uint8Array[] = []
    this.#bitswap = []
    try {
      const reading = (async () => {
        for await (const frame of readFrames(stream, { maxFrameBytes: 2 ** 22, signal }))
          if (frames.push(frame) && exchange?.staysOpen) break
      })()
      const writing = exchange && writeFrame(stream, exchange.frame).then(() => exchange.staysOpen || stream.close())
      await Promise.all([reading, writing])
    } finally {
      if (stream.status === 'open') stream.abort(new Error('no more questions'))
    }
    return exchange?.read?.(frames, () => delay(MOMENT_MS).then(() => Buffer.concat(this.#bitswap))) ?? frames
  }
}

/** An answer may repeat the question. */
function withoutCid(answers: unknown[], cid: CID): string {
  const spell = (value) => (value instanceof Uint8Array ? Buffer.from(value).toString('hex') : value)
  const text = inspect(answers.flat().map(spell), { depth: null, breakLength: Infinity })
  return text.replaceAll(spell(cid.bytes), 'CID').replaceAll(/\bbaf\w+/g, 'CID')
}
