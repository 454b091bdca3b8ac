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
  successorEnd,
  successorInherit,
  successorUpdate,
  type Replacement,
} from '../../../consensus/cell-state/index.ts'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { folders } from '../../files/folders/index.ts'
import { holdsSecrets, isAway, namesOf } from '../../mesh/cell/index.ts'
import { faultOf, pinPages, takeCopies } from './copies.ts'
import { absenceOf, obstacleOf, type Party, type ReplacementFacts } from './decisions.ts'

/** The old member goes on working, so it is asked again if its hand-over is older than this. */
const FRESH_MS = 30_000
/** A shorter wait is not worth a commit that tells the other members of it. */
const QUIET_TRIES = 4

type WaitCheck = () => Promise<string | undefined> | string | undefined

/**
 * The successor's side of a replacement. The steps come in one order, and after a crash all are repeated:
 *
 * 1. It inherits the labels, the rank, and the rights that need no consent.
 * 2. It takes the copies, and the old member gets no new ones.
 * 3. It waits for its vote, the cell's secret and its place in the chain, and has the copies hashed.
 * 4. The old member hands over its folders and its backlog, and the pins that this adds are hashed too.
 * 5. The coordinator of removals lets the chain release the old member, and takes its vote.
 * 6. The old member can add no more pins now. Its last ones are hashed, and its key is taken off its folders.
 * 7. The coordinator revokes it.
 */
export class Succession {
  readonly #node: NodeContext
  readonly #named: { old: string; nonce: Replacement['nonce'] }
  /** The pins that have not changed since this entry of the log need no further check. */
  #checkedUpTo = -1

  constructor(node: NodeContext, old: string, nonce: Replacement['nonce']) {
    this.#node = node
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
    if (this.#record.successor === undefined) await execute(cell, successorInherit, this.#named)
    await this.#wait(() => absenceOf(this.#situation), signal)
    // Repair would spread the copies of a draining member over the whole cell, so most are taken before the drain.
    await takeCopies(node, old, signal)
    if (memberOf(cell.tree, old)?.status !== 'removed' && !isDraining(cell.tree, old)) {
      await node.cell!.drain(old, true)
      await takeCopies(node, old, signal)
    }
    for (let isFresh = false; !isFresh;) {
      await this.#wait(() => obstacleOf(this.#situation), signal)
      await this.#checkCopies(signal)
      await this.#askForHandOver(signal)
      const since = performance.now()
      await this.#checkCopies(signal)
      isFresh = performance.now() - since < FRESH_MS && obstacleOf(this.#situation) === undefined
    }
  }

  async #askForHandOver(signal: AbortSignal): Promise<void> {
    const asked = await execute(this.#node.cellState!, successorInherit, this.#named)
    await this.#wait(() => {
      const [{ served, obstacle }, situation] = [this.#record, this.#situation]
      if (served >= asked) return undefined
      if (!situation.isRunning) return absenceOf(situation)
      return `${situation.name} has not handed over yet${obstacle && `: ${obstacle}`}`
    }, signal)
  }

  async #checkCopies(signal: AbortSignal): Promise<void> {
    const [node, cell] = [this.#node, this.#node.cellState!]
    const { applied } = cell
    let wasAway = false
    const look = async (cid: string): Promise<string | undefined> => {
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
    const parting = this.#record.acceptsLoss ? 'removed' : 'replaced'
    await cell!.remove(this.#named.old, this.#reason, parting, {
      // The chain can take many seconds to release the old member, and the replacement may be cancelled meanwhile.
      confirm: async () => {
        await cellState!.read()
        this.#requireUnderWay()
      },
      settle: async () => {
        await this.#checkCopies(signal)
        await (await this.#node.load(folders)).takeOver(this.#named.old, signal)
      },
    })
    await cellState!.submit(requestOf(successorEnd, this.#named))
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
    }
  }
}
