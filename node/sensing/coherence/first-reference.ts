import { isOpen } from '../../../consensus/chain/governance.ts'
import { countsSites, EVENTS_VERSION, REFERENCE_VERSION } from '../../../consensus/chain/sites.ts'
import type { Motion, Policy } from '../../../consensus/chain/types.ts'
import { includesKey } from '../../../consensus/chain/validators.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { startsWithAuto } from '../../../protocols/admission/index.ts'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { someOf } from '../../base/cli/text.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { ticker, type Task } from '../../base/host/task.ts'
import { OutdatedPeers } from '../../mesh/chain/index.ts'

/** Each validator lets those before it try for this many looks, so that one of them moves the change. */
const LOOKS_PER_TURN = 2
const LOOK_MS = 1000
/** The validators vote at once, so the motion need not keep a quiet chain awake for long. */
const EXPIRES_IN_EPOCHS = 64
/** It is stored while the mesh has taken its reference without events, because a node of release 0.6.0 held those back. */
const OWED_KEY = 'phase/events-owed'

/**
 * Gives a new mesh the policy `reference=auto` that its genesis asks for, and `events` with it. Earlier releases cannot read
 * these keys, so the validators pass each only when two sites need it and they know of no such node
 * (consensus/chain/adr/0006-the-mesh-as-the-reference.md).
 */
export class FirstReference {
  /** What holds the change back, as far as this node knows. */
  obstacle: string | undefined
  readonly #node: EarlyContext
  readonly #voting = new Set<string>()
  readonly #outdated: Record<'reference' | 'events', OutdatedPeers>
  #owesEvents: boolean | undefined
  #eventsMotion: Uint8Array | undefined
  #looks = 0
  #task: Task | undefined
  #unsubscribe = (): void => undefined

  constructor(node: EarlyContext) {
    this.#node = node
    this.#outdated = {
      reference: new OutdatedPeers(node, REFERENCE_VERSION, node.store('phase'), 'phase/outdated'),
      events: new OutdatedPeers(node, EVENTS_VERSION, node.store('phase'), 'phase/outdated-for-events'),
    }
  }

  /** Whether the mesh is still waiting for the policy of its genesis. */
  get isAwaited(): boolean {
    const { policy } = this.#node.chain.state
    return policy.reference === undefined && countsSites(policy) && startsWithAuto(this.#node.membership.genesis)
  }

  get #awaitsEvents(): boolean {
    const { policy } = this.#node.chain.state
    if (policy.events || policy.reference !== 'auto') return false
    return (this.#owesEvents ??= this.#node.store('phase').getSync(OWED_KEY) !== undefined)
  }

  get #hasWork(): boolean {
    return this.#node.membership.self.role === 'full' && (this.isAwaited || this.#awaitsEvents)
  }

  start(): void {
    if (!this.#hasWork) return
    this.#unsubscribe = this.#node.chain.onFinal(() => this.#vote())
    this.#vote()
  }

  /** @param rhythmSites - counts the sites that could be compared with each other */
  watch(rhythmSites: () => number): void {
    if (!this.#hasWork) return
    if (this.#task !== undefined) return
    const look = () => this.#look(rhythmSites).catch((error: unknown) => void (this.obstacle = messageOf(error)))
    this.#task = ticker(this.#node, 'choose the reference', LOOK_MS, look, () => this.#hasWork)
    this.#task.start()
  }

  stop(): void {
    void this.#task?.stop()
    this.#unsubscribe()
  }

  async #look(rhythmSites: () => number): Promise<void> {
    const { chain, membership } = this.#node
    const [noReference, noEvents] = [await this.#outdated.reference.recall(), await this.#outdated.events.recall()]
    const [key, outdated] = this.isAwaited ? (['reference', noReference] as const) : (['events', noEvents] as const)
    const isMoved = chain.state.motions.some(({ change }) => change.type === 'policy-set' && change.policy[key])
    const sites = this.#hasWork && !isMoved ? rhythmSites() : 0
    const isDue = sites >= 2 && outdated.length === 0 && chain.isCurrent && this.#turn >= 0
    this.#looks = isDue ? this.#looks + 1 : 0
    // A site of an earlier release does not say that it has a rhythm, so it may be the second one.
    const names = sites === 0 ? [] : outdated.map((peerId) => membership.recall(peerId)?.name ?? peerId)
    if (!isDue) this.obstacle = names.length === 0 ? undefined : `these nodes need an upgrade: ${someOf(names)}`
    if (this.#looks <= Math.max(0, this.#turn) * LOOKS_PER_TURN) return
    const move = (policy: Partial<Policy>) =>
      chain.move({ type: 'policy-set', policy }, { expiresIn: EXPIRES_IN_EPOCHS })
    if (key === 'events') await move({ events: true })
    else if (noEvents.length > 0) await move({ reference: 'auto' })
    else
      await move({ reference: 'auto', events: true }).catch((error: unknown) => {
        // A member that sleeps, or a release on trial, may hold back the events alone.
        if (codeOf(error) !== 'E_MOTION_REFUSED') throw error
        return move({ reference: 'auto' })
      })
    this.obstacle = undefined
  }

  /** This node's place among the validators; -1 if it is none. */
  get #turn(): number {
    const { chain, privateKey } = this.#node
    return chain.state.validators.findIndex(({ key }) => equalBytes(key, privateKey.publicKey.raw))
  }

  /** The operators agreed to this change in their genesis. After a failure, the next epoch tries again. */
  #vote(): void {
    const { chain, privateKey, log } = this.#node
    const { motions, height, policy } = chain.state
    if ((policy.reference ?? 'auto') !== 'auto') return
    for (const motion of motions) {
      this.#noteDebt(motion)
      const id = Buffer.from(motion.id).toString('hex')
      const hasVoted = this.#voting.has(id) || includesKey([...motion.yes, ...motion.no], privateKey.publicKey.raw)
      if (hasVoted || !this.#isAgreed(motion) || !isOpen(motion, height + 1) || this.#turn < 0) continue
      this.#voting.add(id)
      void chain
        .vote(id, true)
        .catch((error: unknown) => log.forComponent('kairos:phase').debug('no vote', { reason: messageOf(error) }))
        .finally(() => this.#voting.delete(id))
    }
  }

  /** A mesh that took its reference under release 0.6.0 owes nothing, and signs events only after a motion of its operators. */
  #noteDebt(motion: Motion): void {
    const { chain } = this.#node
    if (this.#turn < 0 || motion.opened !== chain.state.height) return
    const keys = listKeys(motion)
    const store = this.#node.store('phase')
    // If a write fails, the database has already stopped the node.
    if (keys === 'reference' && this.isAwaited) {
      this.#owesEvents = true
      store.put(OWED_KEY, Uint8Array.of(1)).catch(() => undefined)
    } else if (keys === 'events' && this.#awaitsEvents) {
      // The events are moved only once, because validators that were upgraded later do not vote by themselves.
      this.#eventsMotion = motion.id
      this.#owesEvents = false
      store.del(OWED_KEY).catch(() => undefined)
    }
  }

  #isAgreed(motion: Motion): boolean {
    if (this.#eventsMotion !== undefined && equalBytes(motion.id, this.#eventsMotion)) return true
    return ['reference', 'events,reference'].includes(listKeys(motion))
  }
}

/** Returns the policy keys that a motion sets at once, or nothing if it sets another reference than `auto`. */
function listKeys({ change, effectiveAt }: Motion): string {
  if (change.type !== 'policy-set' || effectiveAt !== 0 || (change.policy.reference ?? 'auto') !== 'auto') return ''
  return Object.keys(change.policy).sort().join()
}
