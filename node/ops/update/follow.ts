import { z } from 'zod'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { askPeer } from '../maintenance/index.ts'
import { applyRelease, type Updates } from './apply.ts'
import { LASTING } from './driver.ts'
import { stateOf } from './rollout.ts'
import { READY_WITHIN_S } from './routes.ts'
import type { View } from './view.ts'

/** A node answers `kairos query update` with this. */
const standing = z.object({
  version: z.string(),
  /** The release and the state of its cell's latest rollout. */
  cid: z.string().nullable(),
  state: z.string().nullable(),
  follows: z.string().nullable(),
  /** A release that the node will not install. */
  declined: z.string().nullable(),
})
export type Standing = z.output<typeof standing>

export interface Operator {
  cell: string
  /** One for each member that has answered; null for a release that cannot update itself. */
  answers: (Standing | null)[]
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
    const known = answers.filter((answer) => answer !== null)
    if (known.some(({ state }) => state === 'running' || state === 'rolling back')) return `${cell} is updating`
    if (own !== undefined && cell > own) continue
    if (answers.length === 0) return `${cell} comes first, and does not answer`
    const state = known.find((answer) => answer.cid === cid)?.state
    if (state === 'confirmed') continue
    if (state !== undefined) return `the release has ${state === 'halted' ? 'halted' : 'been rolled back'} at ${cell}`
    if (known.some(({ follows, declined }) => follows === resolution && declined !== cid)) return `${cell} comes first`
  }
  return undefined
}

/** Installs the release that a resolution of the operators names. */
export class Follower {
  /** Why the release is not being installed. */
  note: string | null = null
  #declined: { cid: string; root: string | undefined } | undefined
  #seen: string | undefined
  readonly #updates: Updates
  readonly #resolution: string | undefined

  constructor(updates: Updates, resolution: string | undefined) {
    this.#updates = updates
    this.#resolution = resolution
  }

  standing(): Standing {
    const { board, driver } = this.#updates
    const view = board.view()
    return {
      version: driver.running.version,
      cid: view.rollout?.cid ?? null,
      state: stateOf(view) ?? null,
      follows: this.#resolution ?? null,
      declined: this.#declined?.cid ?? null,
    }
  }

  /** Calls `wake` if the resolution has changed. While a release is due, the loop keeps its own pace. */
  onEpoch(wake: () => void): void {
    const named = this.#named()
    if (named !== this.#seen) wake()
    this.#seen = named
  }

  #named(): string | undefined {
    return this.#updates.node.mesh.state.resolutions?.find(({ name }) => name === this.#resolution)?.document
  }

  /** @returns the release of the resolution, unless the cell has dealt with it */
  due(view: View = this.#updates.board.view()): string | undefined {
    const cid = this.#named()
    // A rollout that has halted or was rolled back is begun again only by hand.
    if (cid === view.rollout?.cid || cid === view.confirmed?.cid) return undefined
    return cid === this.#declined?.cid && view.root?.digest === this.#declined?.root ? undefined : cid
  }

  /** @returns whether the release is still due */
  async step(signal: AbortSignal): Promise<boolean> {
    const cid = this.due()
    if (cid === undefined) {
      if (this.#declined?.cid !== this.#named()) this.note = null
      return false
    }
    const view = await this.#updates.board.read()
    this.#declined = undefined
    try {
      this.note = (await this.#obstacle(cid, signal)) ?? null
      if (this.note !== null) return true
      // Nobody is there to accept a pause, and only one that the size of the mesh makes unavoidable is accepted.
      const terms = { allowPause: true, readyWithinS: READY_WITHIN_S, trialS: 0 }
      await applyRelease(this.#updates, { path: cid, ...terms, isWanted: (latest) => this.due(latest) === cid }, signal)
    } catch (error) {
      signal.throwIfAborted()
      this.note = messageOf(error)
      if (LASTING.test(codeOf(error))) this.#declined = { cid, root: view.root?.digest }
    }
    return true
  }

  async #obstacle(cid: string, signal: AbortSignal): Promise<string | undefined> {
    const { node } = this.#updates
    const own = node.cellState === undefined ? undefined : node.membership.self.cell
    const { operators } = await node.mesh.validators()
    const others = operators
      .filter(({ cell }) => cell !== own)
      .map(async ({ cell, members }) => {
        const asked = await Promise.all(members.map(({ peerId }) => this.#ask(peerId, signal)))
        return { cell, answers: asked.filter((answer) => answer !== undefined) }
      })
    return turnObstacle(await Promise.all(others), own, this.#resolution!, cid)
  }

  #ask(peerId: string, signal: AbortSignal): Promise<Standing | null | undefined> {
    return askPeer(this.#updates.node, peerId, { what: 'update', params: {} }, { signal }).then(
      (answer) => standing.safeParse(answer).data,
      (error: unknown) => (/^E_QUERY_(UNKNOWN|UNSUPPORTED)$/.test(codeOf(error)) ? null : undefined),
    )
  }
}
