// In a large mesh the witnesses are not connected to the light nodes, so each light node visits two witnesses.
import { elsewhere, suggest } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import { shuffled } from '../../../protocols/shared/shuffled.ts'
import { good, warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { isOfCell } from '../../mesh/membership/index.ts'
import {
  askForMembers,
  noteAddresses,
  PEERS_OF_SITE,
  preferredBy,
  type Introduction,
} from '../../mesh/network/index.ts'

const WITNESSES_OF_SITE = 2
/** The most witnesses that a site dials in one round, including those that do not sign. */
const MAX_TRIED = 4
export const MAX_LISTED_WITNESSES = 64
const ROUND_MS = 600_000
/** Sites that start together spread their first visits over this time. */
const FIRST_ROUND_MS = 60_000
/** A site closes an idle connection after 20 s, so a signature comes sooner or not at all. */
const VISIT_MS = 25_000
/** A witness dials this many full nodes at a time, with this pause. */
const MEETING = { count: 8, pauseMs: 10_000, timeoutMs: 15_000 }

export interface VisitsInit {
  self: string
  /** Returns the witnesses that the full nodes of this cell know. */
  witnesses(signal: AbortSignal): Promise<Introduction[]>
  isConnected(peerId: string): boolean
  dial(witness: Introduction, signal: AbortSignal): Promise<unknown>
  /** Whether the witness has signed this journal before. */
  hasSigned(peerId: string): boolean
  onFailure(error: unknown): void
  visitMs?: number
}

/** Shows a light node's journal to witnesses. A witness checks the journal of a light node as soon as it connects. */
export class WitnessVisits {
  readonly #init: VisitsInit
  #awaited: { peerId: string; signed: AbortController } | undefined
  #last: { known: number; signed: number } | undefined

  constructor(init: VisitsInit) {
    this.#init = init
  }

  async run(signal: AbortSignal): Promise<void> {
    await rest(FIRST_ROUND_MS * Math.random(), signal)
    while (!signal.aborted) {
      await this.round(signal).catch(this.#init.onFailure)
      await rest(ROUND_MS, signal)
    }
  }

  /** Witnesses that have signed come first, because only they can notice a rewritten journal. */
  async round(signal: AbortSignal): Promise<void> {
    const { self, witnesses, hasSigned } = this.#init
    const known = new Map((await witnesses(signal)).map((witness) => [witness.peerId, witness]))
    const order = preferredBy(self, { members: [...known.keys()], validators: [] })
    const others = order.filter((peerId) => !hasSigned(peerId))
    // After a round with too few signatures, other witnesses may have room.
    const wasShort = this.#last !== undefined && this.#last.signed < Math.min(WITNESSES_OF_SITE, this.#last.known)
    const old = order.filter(hasSigned).slice(0, MAX_TRIED - 1)
    const tried = [...old, ...(wasShort ? shuffled(others) : others)].slice(0, MAX_TRIED)
    let signed = 0
    for (const peerId of tried)
      if (signed < WITNESSES_OF_SITE && !signal.aborted && (await this.#visit(known.get(peerId)!, signal))) signed++
    this.#last = { known: known.size, signed }
  }

  /** Call this when a witness has signed the journal. */
  signedBy(peerId: string): void {
    if (this.#awaited?.peerId === peerId) this.#awaited.signed.abort()
  }

  checks(): Finding[] {
    const { known = 0, signed = 0 } = this.#last ?? {}
    if (known === 0) return []
    if (signed > 0) return [good('mesh witnesses', `${signed} of ${known} signed the journal at the last visit`)]
    const remedy = suggest`run ${elsewhere('doctor')} on the witnesses: they may be stopped, unreachable or full`
    return [warning('mesh witnesses', 'no witness signed the journal at the last visit', remedy)]
  }

  /** @returns whether the witness follows the journal */
  async #visit(witness: Introduction, signal: AbortSignal): Promise<boolean> {
    const { isConnected, hasSigned, dial, onFailure, visitMs = VISIT_MS } = this.#init
    const { peerId } = witness
    // A witness polls the nodes that stay connected to it.
    if (isConnected(peerId) && hasSigned(peerId)) return true
    const signed = new AbortController()
    this.#awaited = { peerId, signed }
    try {
      await dial(witness, anySignal([signal, AbortSignal.timeout(VISIT_MS)]))
      await rest(visitMs, anySignal([signal, signed.signal]))
    } catch (error) {
      onFailure(error)
    }
    return signed.signal.aborted
  }
}

type Node = Pick<NodeContext, 'network' | 'membership' | 'log'>

export function visitsOf({ network, membership, log }: Node, hasSigned: VisitsInit['hasSigned']): WitnessVisits {
  const { libp2p } = network
  return new WitnessVisits({
    self: membership.self.peerId,
    hasSigned,
    async witnesses(signal) {
      const asked = libp2p.getPeers().filter((peer) => isOfCell(membership, peer, ['full']))
      const options = { most: MAX_LISTED_WITNESSES, signal }
      const answers = asked
        .slice(0, PEERS_OF_SITE)
        .map((peer) => askForMembers(libp2p, peer, { what: 'witnesses', params: {} }, options).catch(() => []))
      return (await Promise.all(answers)).flat()
    },
    isConnected: (peerId) => network.link(peerId) !== undefined,
    async dial(witness, signal) {
      await noteAddresses(libp2p, witness)
      await network.connect(witness.peerId, signal)
    },
    onFailure: (error) =>
      log.forComponent('kairos:journal').debug('a witness was not visited', { reason: messageOf(error) }),
  })
}

/** Keeps a witness connected to every full node, so that it follows them and they can name it to their sites. */
export async function meetFullNodes({ network }: Pick<Node, 'network'>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const away = (await network.peers({ role: 'full' })).filter(({ connected }) => !connected)
    const until = anySignal([signal, AbortSignal.timeout(MEETING.timeoutMs)])
    const chosen = shuffled(away).slice(0, MEETING.count)
    await Promise.allSettled(chosen.map(({ peerId }) => network.connect(peerId, until)))
    await rest(MEETING.pauseMs, signal)
  }
}
