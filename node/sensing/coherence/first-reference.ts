import { isOpen } from '../../../consensus/chain/governance.ts'
import { countsSites, REFERENCE_VERSION } from '../../../consensus/chain/sites.ts'
import type { Motion } from '../../../consensus/chain/types.ts'
import { includesKey } from '../../../consensus/chain/validators.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { startsWithAuto } from '../../../protocols/admission/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { someOf } from '../../base/cli/text.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { ticker, type Task } from '../../base/host/task.ts'

/** Each validator lets those before it try for this many looks, so that one of them moves the change. */
const LOOKS_PER_TURN = 2
const LOOK_MS = 1000
/** The validators vote at once, so the motion need not keep a quiet chain awake for long. */
const EXPIRES_IN_EPOCHS = 64
/** One such node holds the switch back, so a few are enough to remember. */
const MAX_OUTDATED = 64
const OUTDATED_KEY = 'phase/outdated'

/**
 * Gives a new mesh the policy `reference=auto` that its genesis asks for. Earlier releases cannot read that key, so the
 * validators pass the motion only when two sites need it and they know of no such node
 * (consensus/chain/adr/0006-the-mesh-as-the-reference.md).
 */
export class FirstReference {
  /** What holds the change back, as far as this node knows. */
  obstacle: string | undefined
  readonly #node: EarlyContext
  readonly #voting = new Set<string>()
  /** The peer ids of the nodes of earlier releases that this node has met. A restart must not forget them. */
  #outdated: readonly string[] | undefined
  #looks = 0
  #task: Task | undefined
  #unsubscribe = (): void => undefined

  constructor(node: EarlyContext) {
    this.#node = node
  }

  /** Whether the mesh is still waiting for the policy of its genesis. */
  get isAwaited(): boolean {
    const { policy } = this.#node.chain.state
    return policy.reference === undefined && countsSites(policy) && startsWithAuto(this.#node.membership.genesis)
  }

  start(): void {
    if (!this.isAwaited || this.#node.membership.self.role !== 'full') return
    this.#unsubscribe = this.#node.chain.onFinal(() => this.#vote())
    this.#vote()
  }

  /** @param rhythmSites - counts the sites that could be compared with each other */
  watch(rhythmSites: () => number): void {
    if (!this.isAwaited || this.#node.membership.self.role !== 'full') return
    if (this.#task !== undefined) return
    const look = () => this.#look(rhythmSites).catch((error: unknown) => void (this.obstacle = messageOf(error)))
    this.#task = ticker(this.#node, 'choose the reference', LOOK_MS, look, () => this.isAwaited)
    this.#task.start()
  }

  stop(): void {
    void this.#task?.stop()
    this.#unsubscribe()
  }

  async #look(rhythmSites: () => number): Promise<void> {
    const { chain, membership } = this.#node
    const outdated = await this.#recallOutdated()
    const isMoved = chain.state.motions.some(({ change }) => change.type === 'policy-set' && change.policy.reference)
    const sites = this.isAwaited && !isMoved ? rhythmSites() : 0
    const isDue = sites >= 2 && outdated.length === 0 && chain.isCurrent && this.#turn >= 0
    this.#looks = isDue ? this.#looks + 1 : 0
    // A site of an earlier release does not say that it has a rhythm, so it may be the second one.
    const names = sites === 0 ? [] : outdated.map((peerId) => membership.recall(peerId)?.name ?? peerId)
    if (!isDue) this.obstacle = names.length === 0 ? undefined : `these nodes need an upgrade: ${someOf(names)}`
    if (this.#looks <= Math.max(0, this.#turn) * LOOKS_PER_TURN) return
    await chain.move({ type: 'policy-set', policy: { reference: 'auto' } }, { expiresIn: EXPIRES_IN_EPOCHS })
  }

  /** A node stays on the list until it connects with a later release, or is revoked. */
  async #recallOutdated(): Promise<readonly string[]> {
    const { membership, chain, network } = this.#node
    const store = this.#node.store('phase')
    this.#outdated ??= Buffer.from((await store.get(OUTDATED_KEY)) ?? [])
      .toString()
      .split(' ')
      .filter(Boolean)
    const isRemoved = (peerId: string): boolean =>
      chain.state.operators.some(({ cell }) => membership.isRevoked(peerId, cell))
    const connected = new Set(network.libp2p.getPeers().map(String))
    const outdated = [...new Set([...this.#outdated, ...connected])]
      .filter((peerId) => !connected.has(peerId) || membership.isOutdated(peerId, REFERENCE_VERSION))
      .filter((peerId) => !isRemoved(peerId))
      .slice(0, MAX_OUTDATED)
    if (outdated.join() !== this.#outdated.join()) await store.put(OUTDATED_KEY, Buffer.from(outdated.join(' ')))
    return (this.#outdated = outdated)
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
      const id = Buffer.from(motion.id).toString('hex')
      const hasVoted = this.#voting.has(id) || includesKey([...motion.yes, ...motion.no], privateKey.publicKey.raw)
      if (hasVoted || !isFirstReference(motion) || !isOpen(motion, height + 1) || this.#turn < 0) continue
      this.#voting.add(id)
      void chain
        .vote(id, true)
        .catch((error: unknown) => log.forComponent('kairos:phase').debug('no vote', { reason: messageOf(error) }))
        .finally(() => this.#voting.delete(id))
    }
  }
}

function isFirstReference({ change, effectiveAt }: Motion): boolean {
  if (change.type !== 'policy-set' || effectiveAt !== 0) return false
  return Object.keys(change.policy).length === 1 && change.policy.reference === 'auto'
}
