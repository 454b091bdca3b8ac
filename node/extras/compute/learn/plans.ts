import { randomBytes } from 'node:crypto'
import type { PeerId } from '@libp2p/interface'
import { cidOf, faultOf, planCodec, settingsSchema, type Plan, type Settings } from './formats.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { USED_KEY } from './feature.ts'
import { offerPlan } from './peer-routes.ts'
import type { Peers } from './peers.ts'
import type { proposePlan } from './routes.ts'

const MAX_OPEN_OFFERS = 32
const MAX_AHEAD_MS = 31 * 86_400_000
const invalid = (message: string, hint?: string) => new CodedError('E_INVALID_INPUT', message, { hint })

function settingsOf(given: Record<string, unknown>): Settings {
  const parsed = settingsSchema.safeParse(given)
  if (parsed.success) return parsed.data
  const faults = parsed.error.issues.slice(0, 5).map(({ path, message }) => {
    if (path.length === 0) return message
    return `${path.join('.')}: ${given[String(path[0])] === undefined ? 'is missing' : message}`
  })
  throw invalid(`the plan is not valid: ${faults.join('; ')}`, 'docs/extras/learning.md lists the fields')
}

/** The plans that this node has proposed or was offered. */
export class Plans {
  readonly all = new Map<string, Plan>()
  /** For each plan of this cell, the nodes that have it. */
  readonly #delivered = new Map<string, Set<string>>()
  readonly #node: NodeContext
  readonly #store: Sublevel
  readonly #peers: Peers
  readonly #isJoined: (id: string) => boolean

  constructor(node: NodeContext, peers: Peers, isJoined: (id: string) => boolean) {
    this.#node = node
    this.#store = node.store('learn')
    this.#peers = peers
    this.#isJoined = isJoined
  }

  async load(): Promise<void> {
    for await (const [, bytes] of this.#store.entries({ gt: 'plan/', lt: 'plan0' }))
      this.all.set(cidOf(bytes), planCodec.decode(bytes))
  }

  /** Finds plans by CID, by at least eight characters from the start or the end of it, or by name. */
  matching(text: string): string[] {
    const isMeant = ([id, { settings }]: [string, Plan]) =>
      settings.name === text || (text.length >= 8 && (id.startsWith(text) || id.endsWith(text)))
    // A name may look like the CID of another plan.
    const found = this.all.has(text) ? [text] : [...this.all].filter(isMeant).map(([id]) => id)
    if (found.length > 0) return found
    throw new CodedError('E_PLAN_UNKNOWN', `this node knows no plan ${text}`, {
      hint: `see ${kairos('learn status')}; an offer arrives once the proposer’s node can reach this one`,
    })
  }

  /** @param isPreferred - decides between plans of the same name */
  find(text: string, isPreferred: (id: string) => boolean): string {
    const all = this.matching(text)
    const found = all.some(isPreferred) ? all.filter(isPreferred) : all
    if (found.length > 1)
      throw invalid(`${found.length} plans match ${text}`, `give a CID: ${found.slice(0, 4).join(' or ')}`)
    return found[0]!
  }

  async propose(params: ParamsOf<typeof proposePlan>): Promise<string> {
    const { membership, clock } = this.#node
    const proposer = membership.self.cell
    const plan: Plan = {
      v: 1,
      mesh: membership.meshId,
      nonce: randomBytes(16),
      proposer,
      participants: this.#peers.cellsNamed([proposer, ...params.with]).sort(),
      expiresMs: Math.round(clock.latest() + 1000 * params.joinWithinSeconds),
      settings: settingsOf(params.settings),
    }
    if (plan.participants.length > 32) throw invalid('at most 32 operators can take part')
    return this.#keep(plan)
  }

  async accept(bytes: Uint8Array, fromCell: string): Promise<void> {
    const { membership, clock } = this.#node
    const plan = planCodec.decode(bytes)
    const isForUs = plan.mesh === membership.meshId && plan.participants.includes(membership.self.cell)
    if (!isForUs || fromCell !== plan.proposer)
      throw new CodedError('E_FORBIDDEN', 'only the proposer may offer a plan, and only to its participants')
    if (plan.expiresMs < clock.latest() || plan.expiresMs > clock.latest() + MAX_AHEAD_MS)
      throw invalid('the deadline for joining the plan has passed, or is too far ahead')
    await this.#keep(plan)
  }

  /** Offers a plan to every full node that does not have it yet. @returns the cells of which no node has it */
  async deliver(id: string, signal: AbortSignal): Promise<string[]> {
    const plan = this.all.get(id)!
    const delivered = this.#delivered.getOrInsert(id, new Set())
    const params = { plan: planCodec.encode(plan) }
    const offer = async (peer: PeerId): Promise<void> => {
      if (!delivered.has(`${peer}`)) await callNode(this.#node, peer, offerPlan, params, { signal })
      delivered.add(`${peer}`)
    }
    const reach = async (cell: string): Promise<string[]> => {
      const outcomes = await Promise.allSettled(this.#peers.nodesOf(cell).map(offer))
      return cell === plan.proposer || outcomes.some(({ status }) => status === 'fulfilled') ? [] : [cell]
    }
    return (await Promise.all(plan.participants.map(reach))).flat()
  }

  /** Repeats this cell's open offers, and forgets offers that have expired. */
  async maintain(signal: AbortSignal): Promise<void> {
    for (const [id, { expiresMs, proposer }] of this.all) {
      if (expiresMs >= this.#node.clock.earliest()) {
        if (proposer === this.#node.membership.self.cell) await this.deliver(id, signal)
      } else if (!this.#isJoined(id)) {
        this.all.delete(id)
        this.#delivered.delete(id)
        await this.#store.del(`plan/${id}`)
      }
    }
  }

  async #keep(plan: Plan): Promise<string> {
    const fault = faultOf(plan)
    if (fault !== undefined) throw invalid(fault)
    const bytes = planCodec.encode(plan)
    const id = cidOf(bytes)
    const open = [...this.all].filter(
      ([one, { proposer }]) => one !== id && proposer === plan.proposer && !this.#isJoined(one),
    )
    if (open.length >= MAX_OPEN_OFFERS)
      throw invalid(`${plan.proposer} already has ${MAX_OPEN_OFFERS} open offers`, 'wait until one expires')
    this.all.set(id, plan)
    await this.#store.batch([
      { type: 'put', key: `plan/${id}`, value: bytes },
      { type: 'put', key: USED_KEY, value: Uint8Array.of(1) },
    ])
    return id
  }
}
