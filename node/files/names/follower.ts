import { pinOf } from '../../../consensus/cell-state/index.ts'
import { command, kairos, suggest } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import type { PeriodicTask } from '../../base/host/scheduler.ts'
import { ownWork } from '../../base/http/caller.ts'
import {
  type ClaimEdit,
  editClaims,
  type PinStatusDocument,
  type PinOperations,
  follows,
  publicRootOf,
  type Follow,
} from '../pins/index.ts'
import type { Log } from '../../base/telemetry/log.ts'
import type { PublicGate } from './public-gate.ts'

const EVERY_MS = 2_000
/** Another cell is asked for a name this often. The names of this node's cell are known locally. */
const FOREIGN_MS = 10_000
/** An IPNS name may lead through blocks that nobody has: the other pins do not wait for them. */
const LONGEST_STEP_MS = 10_000

interface FollowerInit {
  cell: CellState
  self: string
  pins: Pick<PinOperations, 'status'>
  /** What a name stands for now, undefined for nothing. */
  newest: (name: string, signal: AbortSignal) => Promise<string | undefined>
  /** Keeps a name from claiming a version, or from giving up the held one for it. */
  gate?: Pick<PublicGate, 'mayAim' | 'mayMove'>
  /** Whether the other cells that keep the held version can do without it. */
  mayLeave?: (name: string, held: string, next: string) => Promise<boolean>
  log: Log
}

/** Moves pins along with their names, on the cell's leader. The previous version is kept until the newest is held. */
export class Follower {
  readonly #init: FollowerInit
  readonly task: PeriodicTask = { name: 'followed names', everyMs: EVERY_MS, run: (signal) => this.run(signal) }
  /** What names of other cells stood for, and when that is to be asked again. */
  readonly #foreign = new Map<string, { cid: string | undefined; until: number }>()

  constructor(init: FollowerInit) {
    this.#init = init
  }

  /** Only the leader asks for the names of other cells, so only it knows that one was removed. */
  findings(hasLeft: (cell: string) => boolean = () => false): Finding[] {
    return Array.from(follows.entries(this.#init.cell.tree)).flatMap(([name, { held }]) => {
      const [cell = '', own] = name.split('/')
      if (own !== undefined && cell !== 'ipns' && hasLeft(cell))
        return warning(
          'followed',
          `the cell ${cell} has left the mesh, so ${name} gets no new versions, and the pin keeps its last one`,
          suggest`keep it under a name of this cell with ${command('name set', [own, held], { if: 'chosen' })}, and then stop following it with ${command('pin rm', [`@${name}`], { if: 'chosen' })}`,
        )
      const known = this.#foreign.get(name)
      if (known === undefined || known.cid !== undefined) return []
      return warning(
        'followed',
        `the cell ${cell} has removed ${own} or no longer shares it, so the pin keeps its last version`,
        `ask the operator of ${cell} to share it with your cell, or stop following it: ${kairos(`pin rm @${name}`)}`,
      )
    })
  }

  /** One step for each name that is followed. */
  async run(signal: AbortSignal, longestMs = LONGEST_STEP_MS): Promise<void> {
    const { cell, log } = this.#init
    if (!cell.isLeader) return this.#foreign.clear()
    for (const name of this.#foreign.keys()) if (follows.get(cell.tree, name) === undefined) this.#foreign.delete(name)
    for (const [name, follow] of follows.entries(cell.tree)) {
      try {
        await this.#step(name, follow, anySignal([signal, AbortSignal.timeout(longestMs)]))
      } catch (error) {
        signal.throwIfAborted()
        log.debug('a pin does not follow its name yet', { name, code: codeOf(error), reason: messageOf(error) })
      }
    }
  }

  async #newest(name: string, signal: AbortSignal): Promise<string | undefined> {
    const { newest } = this.#init
    if (!name.includes('/')) return newest(name, signal)
    const known = this.#foreign.get(name)
    if (known !== undefined && performance.now() < known.until) return known.cid
    const cid = await newest(name, signal)
    this.#foreign.set(name, { cid, until: performance.now() + FOREIGN_MS })
    return cid
  }

  async #step(name: string, { held, next }: Follow, signal: AbortSignal): Promise<void> {
    const { cell, self, pins, gate, mayLeave } = this.#init
    // Somebody may have changed what is followed while this step was waiting.
    const change = (plan: (edit: ClaimEdit) => void) =>
      editClaims({ cell, self }, (edit) => {
        if (edit.follow(name)?.held === held) plan(edit)
      })
    // Somebody has unpinned it, or it has expired.
    if (pinOf(cell.tree, held) === undefined) return change((edit) => edit.unfollow(name))
    const newest = (await this.#newest(name, signal)) ?? held
    const isAllowed = newest === held || newest === next || (await gate?.mayAim(name, newest, signal)) !== false
    const cid = isAllowed ? newest : (next ?? held)
    if (cid === held && next === null) return
    // A gateway may serve the next version already, and must not go back when the name has moved on again.
    const isOvertaken = next !== null && cid !== next && cid !== held && publicRootOf(cell.tree, next) !== undefined
    if (
      isOvertaken &&
      gate?.mayMove(name, held, next) &&
      isHeld(await pins.status(next, { local: false }, ownWork(signal)))
    )
      return change((edit) => {
        edit.moveTo(name, next)
        edit.aimAt(name, cid)
      })
    const wasPinned = pinOf(cell.tree, cid) !== undefined
    if (cid !== next || !wasPinned) await change((edit) => edit.aimAt(name, cid))
    const isComplete = cid !== held && wasPinned && isHeld(await pins.status(cid, { local: false }, ownWork(signal)))
    if (isComplete && gate?.mayMove(name, held, cid) !== false && (await mayLeave?.(name, held, cid)) !== false)
      await change((edit) => edit.moveTo(name, cid))
  }
}

function isHeld({ pinned, replicationMin, copies }: PinStatusDocument): boolean {
  return copies.length > 0 && pinned >= (replicationMin < 0 ? copies.length : replicationMin)
}
