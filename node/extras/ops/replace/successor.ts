import {
  execute,
  isDraining,
  isOver,
  MAX_NOTE_CHARS,
  memberOf,
  pinOf,
  replacedBy,
  replacements,
  requestOf,
  sleeps,
  successorEnd,
  successorInherit,
  successorPromote,
  successorUpdate,
  type Replacement,
} from '../../../../consensus/cell-state/index.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { folders } from '../../files/folders/index.ts'
import { holdsSecrets, isAway, namesOf } from '../../../mesh/cell/index.ts'
import type { Aftermath } from './aftermath.ts'
import { takeBelongings } from './belongings.ts'
import { faultOf, pinPages, takeCopies, takeCopy, type Taking } from './copies.ts'
import { absenceOf, findPromotionObstacle, obstacleOf, type Party, type ReplacementFacts } from './decisions.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { journal } from '../../../records/journal/index.ts'

/** The old member goes on working, so it is asked again if its hand-over is older than this. */
const FRESH_MS = 30_000
/** A shorter wait is not worth a commit that tells the other members of it. */
const QUIET_TRIES = 4

type WaitCheck = () => Promise<string | undefined> | string | undefined

/**
 * The successor's side of a replacement. The steps come in one order, and after a crash all are repeated:
 *
 * 1. It inherits the labels, the rank, and the rights that need no consent.
 * 2. It adds its own copies to the old member's, has them hashed, and waits for the cell's secret.
 * 3. The old member hands over its folders, its signals and its backlog, and the pins that this adds are hashed too.
 * 4. It is promoted. Until then it is marked as a member that sleeps, so its loss costs the cell nothing.
 * 5. The chain lists it. The coordinator of removals lets the chain release the old member, and takes its vote.
 * 6. The old member can add no more pins now. Its last ones are hashed, and its key is taken off its folders.
 * 7. The coordinator revokes the old member, whose name is then free.
 *
 * A successor that has its vote already, as after a crash, moves the copies in step 2.
 */
export class Succession {
  readonly #node: NodeContext
  readonly #aftermath: Aftermath
  readonly #named: { old: string; nonce: Replacement['nonce'] }
  /** The pins that have not changed since this entry of the log need no further check. */
  #checkedUpTo = -1
  /** The cell does not depend on this node yet. */
  #isStandby = false

  constructor(node: NodeContext, aftermath: Aftermath, old: string, nonce: Replacement['nonce']) {
    this.#node = node
    this.#aftermath = aftermath
    this.#named = { old, nonce }
  }

  async run(signal: AbortSignal): Promise<void> {
    try {
      await this.#node.cellState!.read()
      if (!this.#isHalfRemoved) await this.#takeOver(signal)
      await this.#retire(signal)
    } catch (error) {
      if (!signal.aborted) await this.#tell(messageOf(error)).catch(() => undefined)
      throw error
    }
  }

  async #takeOver(signal: AbortSignal): Promise<void> {
    const [node, cell, { old }] = [this.#node, this.#node.cellState!, this.#named]
    await this.#aftermath.note(old, { awaitsVote: !sleeps(cell.tree, old) })
    if (this.#record.successor === undefined) await execute(cell, successorInherit, this.#named)
    await this.#wait(() => absenceOf(this.#situation), signal)
    this.#isStandby = sleeps(cell.tree, node.membership.self.peerId)
    // Repair would spread the copies of a draining member over the whole cell, so most are taken before the drain.
    await takeCopies(node, old, this.#taking, signal)
    if (!this.#isStandby) await this.#drain()
    const findObstacle = () => (this.#isStandby ? findPromotionObstacle : obstacleOf)(this.#situation)
    for (let isFresh = false; !isFresh;) {
      await takeCopies(node, old, this.#taking, signal)
      await this.#checkCopies(signal)
      await this.#wait(findObstacle, signal)
      // The signals run here before the second request closes them there, so that no message of a broker is missed.
      await this.#receive(this.#record.asked, signal)
      await this.#receive(await execute(cell, successorInherit, this.#named), signal)
      const since = performance.now()
      await this.#checkCopies(signal)
      if (performance.now() - since >= FRESH_MS || findObstacle() !== undefined) continue
      if (this.#isStandby) await this.#promote()
      await this.#wait(() => obstacleOf(this.#situation), signal)
      isFresh = performance.now() - since < FRESH_MS
    }
  }

  async #drain(): Promise<void> {
    const [{ tree }, { old }] = [this.#node.cellState!, this.#named]
    this.#requireUnderWay()
    if (memberOf(tree, old)?.status !== 'removed' && !isDraining(tree, old)) await this.#node.cell!.drain(old, true)
  }

  async #promote(): Promise<void> {
    await this.#node.cellState!.submit(requestOf(successorPromote, this.#named))
    this.#isStandby = false
  }

  /** A hand-over is repeated after a crash or a slow promotion. If it then waits for people, the cell must not depend on this node. */
  async #demote(): Promise<void> {
    const { cell, membership } = this.#node
    if (!this.#record.wasDraining) await cell!.drain(this.#named.old, false)
    await cell!.setSleeps(membership.self.peerId, true)
    this.#isStandby = true
  }

  /** Waits until the old member has served this request, and takes what it has released. */
  async #receive(asked: number, signal: AbortSignal): Promise<void> {
    const [node, { old }] = [this.#node, this.#named]
    await this.#wait(async () => {
      const [{ served, obstacle }, situation] = [this.#record, this.#situation]
      if (!situation.isRunning) return absenceOf(situation)
      if (served >= asked) return undefined
      if (obstacle !== '' && !this.#isStandby) await this.#demote()
      return `${situation.name} has not handed over yet${obstacle && `: ${obstacle}`}`
    }, signal)
    if (this.#record.acceptsLoss && isAway(node, old)) return
    await this.#aftermath.note(old, await takeBelongings(node, old, signal))
  }

  async #checkCopies(signal: AbortSignal): Promise<void> {
    const [node, cell] = [this.#node, this.#node.cellState!]
    const { applied } = cell
    let wasAway = false
    const look = async (cid: string): Promise<string | undefined> => {
      this.#requireUnderWay()
      await takeCopy(node, this.#named.old, cid, this.#taking)
      const pin = pinOf(cell.tree, cid)
      wasAway ||= isAway(node, this.#named.old)
      const fault = pin && (await faultOf(node, this.#named.old, pin, signal))
      wasAway ||= isAway(node, this.#named.old)
      if (fault === undefined) return undefined
      // A pin counts as lost while the old member is away, so this must be asked after the check.
      const absence = absenceOf(this.#situation)
      return absence ?? (fault.isLost ? undefined : `the copy of ${cid} is not verified yet: ${fault.reason}`)
    }
    for await (const page of pinPages(node, signal))
      for (const { cid, revision } of page) if (revision > this.#checkedUpTo) await this.#wait(() => look(cid), signal)
    // If the old member returns, what was given up for lost must be checked again.
    if (!wasAway) this.#checkedUpTo = applied
  }

  async #retire(signal: AbortSignal): Promise<void> {
    const { cell, cellState } = this.#node
    await cellState!.read()
    const parting = this.#record.acceptsLoss ? 'lost' : 'replaced'
    await cell!.remove(this.#named.old, this.#reason, parting, {
      signal,
      // The chain can take many seconds to release the old member, and the replacement may be cancelled meanwhile.
      confirm: async () => {
        await cellState!.read()
        this.#requireUnderWay()
      },
      settle: async () => {
        await this.#checkCopies(signal)
        const { old } = this.#named
        // Only the entries since the hand-over are at stake, so a failure does not hold up the revocation.
        if (!isAway(this.#node, old))
          await this.#node
            .use(journal)
            .takeFrom(memberId(old))
            .catch(() => undefined)
        const offered = await (await this.#node.load(folders)).takeOver(old, signal)
        await takeCopies(this.#node, old, 'drop', signal)
        await this.#aftermath.note(old, { folders: offered, awaitsVote: false, adopted: [] })
      },
    })
    await this.#aftermath.takeName()
    await cellState!.submit(requestOf(successorEnd, this.#named))
    const log = this.#node.log.forComponent('kairos:cell')
    for (const next of this.#aftermath.warnings()) log.warn('this node has taken over', { next })
  }

  /** Repeats `look` until it names nothing to wait for. */
  async #wait(look: WaitCheck, signal: AbortSignal): Promise<void> {
    for (let tries = 0; ; tries++) {
      const reason = await look()
      if (reason === undefined) return tries > QUIET_TRIES ? this.#tell('') : undefined
      if (tries >= QUIET_TRIES) await this.#tell(reason)
      await sleep(backoffMs(tries, 100, 5000), signal)
    }
  }

  async #tell(reason: string): Promise<void> {
    const waiting = reason.slice(0, MAX_NOTE_CHARS).toWellFormed()
    if (this.#record.waiting !== waiting)
      await this.#node.cellState!.submit(requestOf(successorUpdate, { ...this.#named, change: { waiting } }))
  }

  get #taking(): Taking {
    return this.#isStandby ? 'add' : 'move'
  }

  get #reason(): string {
    return replacedBy(this.#node.membership.self.peerId)
  }

  /** An earlier run has taken the old member's vote, so only the last two steps are left. */
  get #isHalfRemoved(): boolean {
    return memberOf(this.#node.cellState!.tree, this.#named.old)?.reason === this.#reason
  }

  get #record(): Replacement {
    return this.#requireUnderWay()
  }

  /** @throws {CodedError} E_REPLACEMENT_UNKNOWN once the replacement has ended, which stops every step */
  #requireUnderWay(): Replacement {
    const [{ tree }, { old, nonce }] = [this.#node.cellState!, this.#named]
    const record = replacements.get(tree, old)
    if (record !== undefined && Buffer.compare(record.nonce, nonce) === 0 && !isOver(tree, old, record, 0))
      return record
    throw new CodedError('E_REPLACEMENT_UNKNOWN', 'the replacement has ended')
  }

  get #situation(): ReplacementFacts {
    const [node, { old }] = [this.#node, this.#named]
    const [{ tree }, { self }] = [node.cellState!, node.membership]
    const signers = node.chain.state.operators.find(({ cell }) => cell === self.cell)?.members.map(peerIdOf) ?? []
    const partyOf = (peerId: string): Party => ({
      votes: memberOf(tree, peerId)?.status === 'voter',
      signs: signers.includes(peerId),
      hasSecret: holdsSecrets(tree, peerId),
    })
    return {
      name: namesOf(node)(old),
      old: partyOf(old),
      successor: partyOf(self.peerId),
      isRunning: !isAway(node, old),
      acceptsLoss: this.#record.acceptsLoss,
      followsChain: node.chain.isCurrent && node.chain.summary().problem === null,
    }
  }
}
