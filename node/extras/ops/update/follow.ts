import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { applyRelease, type ApplyRequest, type Updates } from './apply.ts'
import { LASTING } from './driver.ts'
import { stateOf } from './rollout.ts'
import { READY_WITHIN_S } from './routes.ts'
import { askUpdateStatus, type UpdateStatus } from './update-status.ts'
import { isOlder } from './versions.ts'
import type { View } from './view.ts'

export interface Operator {
  cell: string
  /** One for each member that has answered. */
  answers: UpdateStatus[]
}

/**
 * Operators take turns in the order of their names, so that the chain keeps its quorum.
 *
 * @param own - undefined for a node that is no validator, and so comes after all operators
 * @returns why this operator must wait, or undefined if it is its turn
 */
export function turnObstacle(
  others: readonly Operator[],
  own: string | undefined,
  resolution: string,
  cid: string,
): string | undefined {
  for (const { cell, answers } of others.toSorted((a, b) => (a.cell < b.cell ? -1 : 1))) {
    if (answers.some(({ state }) => state === 'running' || state === 'rolling back')) return `${cell} is updating`
    if (own !== undefined && cell > own) continue
    if (answers.length === 0) return `${cell} comes first, and does not answer`
    const state = answers.find((answer) => answer.cid === cid)?.state
    if (state === 'confirmed' || answers.some(({ confirmed }) => confirmed === cid)) continue
    if (state !== undefined) return `the release has ${state === 'halted' ? 'halted' : 'been rolled back'} at ${cell}`
    if (answers.some(({ follows, declined }) => follows === resolution && declined !== cid))
      return `${cell} comes first`
  }
  return undefined
}

/** Installs the release that a resolution of the operators names. */
export class Follower {
  /** Why the release is not being installed. */
  note: string | null = null
  #declined: { cid: string; roots: string } | undefined
  #seen: string | undefined
  readonly #updates: Updates
  readonly #resolution: string | undefined

  constructor(updates: Updates, resolution: string | undefined) {
    this.#updates = updates
    this.#resolution = resolution
  }

  standing(): UpdateStatus {
    const { board, driver } = this.#updates
    const view = board.view()
    return {
      version: driver.running.version,
      cid: view.rollout?.cid ?? null,
      state: stateOf(view) ?? null,
      confirmed: view.confirmed?.cid ?? null,
      follows: this.#resolution ?? null,
      declined: this.#declined?.cid ?? null,
      root: driver.trust.own?.digest ?? null,
      wouldAdopt: driver.trust.wouldAdopt,
    }
  }

  /** Calls `wake` if the resolution has changed. While a release is due, the loop keeps its own pace. */
  onEpoch(wake: () => void): void {
    const named = this.#named()
    if (named !== this.#seen) wake()
    this.#seen = named
  }

  #named(): string | undefined {
    return this.#updates.node.chain.state.resolutions?.find(({ name }) => name === this.#resolution)?.document
  }

  /** @returns the release of the resolution, unless the cell has dealt with it */
  due(view: View = this.#updates.board.view()): string | undefined {
    const cid = this.#named()
    // A rollout that has halted or was rolled back is begun again only by hand.
    if (cid === view.rollout?.cid || cid === view.confirmed?.cid) return undefined
    return cid === this.#declined?.cid && this.#roots(view) === this.#declined?.roots ? undefined : cid
  }

  /** A release that was declined gets another chance when a root is chosen here or in the cell. */
  #roots({ root }: View): string {
    return `${root?.digest} ${this.#updates.driver.trust.own?.digest}`
  }

  /** @returns whether the release is still due */
  async step(signal: AbortSignal): Promise<boolean> {
    const cid = this.due()
    if (cid === undefined) {
      if (this.#declined?.cid !== this.#named()) this.note = null
      return false
    }
    const roots = this.#roots(await this.#updates.board.read())
    const isDue = async (): Promise<boolean> => (this.note = (await this.#obstacle(cid, signal)) ?? null) === null
    let isInstalled = false
    this.#declined = undefined
    try {
      if (!(await isDue())) return true
      const request: ApplyRequest = {
        path: cid,
        // Nobody is there to accept a pause, and only one that the size of the mesh makes unavoidable is accepted.
        allowPause: true,
        readyWithinS: READY_WITHIN_S,
        trialS: 0,
        onVersion: (signed) => (isInstalled = !isOlder(this.#updates.driver.running.version, signed)),
        isStillDue: isDue,
        isWanted: (latest) => this.due(latest) === cid,
      }
      await applyRelease(this.#updates, request, ownWork(signal))
    } catch (error) {
      signal.throwIfAborted()
      this.note = isInstalled ? null : messageOf(error)
      if (LASTING.test(codeOf(error))) this.#declined = { cid, roots }
    }
    return true
  }

  async #obstacle(cid: string, signal: AbortSignal): Promise<string | undefined> {
    const { node } = this.#updates
    // A node that was away passes resolutions that have been replaced or repealed since.
    if (!node.chain.isCurrent || !node.operations.readiness().ready) return 'this node is not ready and caught up'
    const own = node.cellState === undefined ? undefined : node.membership.self.cell
    const { operators } = await node.chain.validators()
    const others = operators
      .filter(({ cell }) => cell !== own)
      .map(async ({ cell, members }) => {
        const asked = await Promise.all(members.map(({ peerId }) => askUpdateStatus(node, peerId, signal)))
        return { cell, answers: asked.filter((answer) => answer !== undefined) }
      })
    return turnObstacle(await Promise.all(others), own, this.#resolution!, cid)
  }
}
