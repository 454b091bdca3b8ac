import { isOpen } from '../../../consensus/chain/governance.ts'
import { CLOCKS_VERSION, hasSummaries } from '../../../consensus/chain/sites.ts'
import type { Motion } from '../../../consensus/chain/types.ts'
import { includesKey, powerOf } from '../../../consensus/chain/validators.ts'
import { founderOf, startsWithAuto } from '../../../protocols/admission/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'
import { OutdatedPeers } from '../../mesh/chain/index.ts'

/** It holds 1 if this release has begun the node's chain, and 0 if the node was upgraded. */
const NEW_KEY = 'new'
/** Each founder lets those before it try for this long, so that one of them moves the change. */
const TURN_MS = 10_000
/** The validators vote at once, so the motion need not keep a quiet chain awake for long. */
const EXPIRES_IN_EPOCHS = 64

/**
 * Gives a new mesh the policy `clocks=on`. Earlier releases cannot read it, so a founder moves it only when a second node has
 * joined and it knows of no such node. An upgraded mesh waits for its operators, because the motion closes the way back.
 */
export class FirstMotion {
  readonly outdated: OutdatedPeers
  readonly #node: EarlyContext
  #isNew = false
  #dueSince: number | undefined
  #isBusy = false

  constructor(node: EarlyContext) {
    this.#node = node
    this.outdated = new OutdatedPeers(node, CLOCKS_VERSION, node.store('clocks'), 'outdated')
  }

  /** Whether this node will move the change. */
  get isAwaited(): boolean {
    const { genesis, self } = this.#node.membership
    return this.#isAgreed && founderOf(genesis, self.peerId) !== undefined
  }

  get #isAgreed(): boolean {
    const { policy } = this.#node.chain.state
    return this.#isNew && !policy.clocks && hasSummaries(policy)
  }

  async start(): Promise<void> {
    const { chain, membership } = this.#node
    if (membership.self.role !== 'full' || chain.state.policy.clocks || !startsWithAuto(membership.genesis)) return
    const store = this.#node.store('clocks')
    const stored = await store.get(NEW_KEY)
    this.#isNew = stored === undefined ? chain.startHeight === 0 : stored[0] === 1
    if (stored === undefined) await store.put(NEW_KEY, Uint8Array.of(Number(this.#isNew)), { sync: false })
  }

  /** Call it for each peer that is admitted, because a node that only redeems its ticket is gone at once. */
  meet(peerId: string): void {
    // If a write fails, the database has already stopped the node.
    if (this.isAwaited) this.outdated.recall(peerId).catch(() => undefined)
  }

  /** After a failure, the next call tries again. @param hasCompany - whether another node has reported its clock */
  look(hasCompany: boolean): void {
    if (!this.#isAgreed || this.#isBusy) return
    this.#isBusy = true
    void this.#act(hasCompany)
      .catch((error: unknown) =>
        this.#node.log.forComponent('kairos:clock').debug('clocks are not signed yet', { reason: messageOf(error) }),
      )
      .finally(() => (this.#isBusy = false))
  }

  async #act(hasCompany: boolean): Promise<unknown> {
    const { chain, membership, privateKey } = this.#node
    const outdated = this.isAwaited ? await this.outdated.recall() : []
    const [key, { motions, height, validators }] = [privateKey.publicKey.raw, chain.state]
    if (powerOf(validators, key) === 0 || !chain.isCurrent) return undefined
    const open = motions.find((motion) => isPlain(motion) && isOpen(motion, height + 1))
    if (open !== undefined && !includesKey([...open.yes, ...open.no], key))
      return chain.vote(Buffer.from(open.id).toString('hex'), true)
    const isDue = this.isAwaited && hasCompany && outdated.length === 0 && !motions.some(isPlain)
    this.#dueSince = isDue ? (this.#dueSince ?? performance.now()) : undefined
    const founders = validators.map((one) => peerIdOf(one.key)).filter((id) => founderOf(membership.genesis, id))
    if (!isDue || performance.now() - this.#dueSince! < founders.indexOf(membership.self.peerId) * TURN_MS)
      return undefined
    return chain.move({ type: 'policy-set', policy: { clocks: true } }, { expiresIn: EXPIRES_IN_EPOCHS })
  }
}

/** Whether a motion turns the clocks on at once, and does nothing else. */
function isPlain({ change, effectiveAt }: Motion): boolean {
  return change.type === 'policy-set' && effectiveAt === 0 && Object.keys(change.policy).join() === 'clocks'
}
