import { isDraining, pinOf, pinsHeldBy, seats, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import { elsewhere, kairos, quoted, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { featureClaims, ownerOf } from './claims/owners.ts'
import { claimsOn } from './claims/claims-on.ts'
import type { CopyGuard } from './copies/guard.ts'
import type { PinsetIndex } from './pinset-index.ts'
import type { PinCell, PinMesh } from './ports.ts'
import { findShort } from './health.ts'
import type { PinStatusDocument } from './schemas.ts'

const LOOK_MS = 500
const STALL_MS = 600_000
/** By default, a drain that has only lost content left gives up after this long. */
const LOST_MS = 30_000
const MAX_EXAMINED = 64

export interface DrainInit {
  cell: PinCell
  mesh: Pick<PinMesh, 'self' | 'isConnected'>
  pinsetIndex: Pick<PinsetIndex, 'find'>
  /** Counts the copies that are not allocated here, but that their holders have not fetched and checked yet. */
  countLeaving: () => number
  guard?: Pick<CopyGuard, 'progress' | 'withheld'> | undefined
  /** Lists the copies that `countLeaving` counts. */
  leaving?: () => readonly string[]
  statusOf?: (pin: AgreedPin, signal: AbortSignal) => Promise<Pick<PinStatusDocument, 'copies'>>
}

const copiesLeft = ({ cell, mesh, countLeaving }: DrainInit): number =>
  pinsHeldBy(cell.tree, mesh.self) + countLeaving()

export interface Drain {
  /** Whether the leader repairs, as far as it can be told. */
  isRepairing: () => Promise<boolean>
  /** Called when no copy is left here. */
  leave: () => Promise<void>
  /** Gives up when no copy has moved for so long; 10 minutes by default. */
  stallMs?: number
}

/**
 * Has the cell drain this node, waits until repair has moved all copies elsewhere, then leaves. If it fails or is
 * stopped before, the node is undrained, unless it was draining already.
 *
 * @returns how many copies are left, whenever that has changed
 * @throws {CodedError} E_DRAIN_SHORT where copies have no other place, E_DRAIN_STALLED; and as `leave`
 */
export async function* drainAndLeave(init: DrainInit, drain: Drain, signal: AbortSignal): AsyncGenerator<number> {
  const { cell, mesh } = init
  await cell.read()
  // With fewer than two seats, copies have nowhere to go, and `leave` decides.
  if (copiesLeft(init) === 0 || seats(cell.tree).length < 2) return drain.leave()
  const wasDraining = isDraining(cell.tree, mesh.self)
  let hasLeft = false
  try {
    if (!wasDraining) await cell.submit({ type: 'member-drain', peerId: mesh.self, on: true })
    await refuseShort(init)
    const allocated = pinsHeldBy(cell.tree, mesh.self)
    if (allocated > 0 && !(await drain.isRepairing())) throw stalled(allocated, 'repair is turned off on the leader')
    yield* untilNone(init, drain.stallMs, signal)
    await drain.leave()
    hasLeft = true
  } finally {
    // This fails without a quorum. The first error is what matters, and `member undrain` can do it later.
    if (!hasLeft && !wasDraining)
      await cell.submit({ type: 'member-drain', peerId: mesh.self, on: false }).catch(() => undefined)
  }
}

async function* untilNone(init: DrainInit, stallMs: number | undefined, signal: AbortSignal): AsyncGenerator<number> {
  let last: number | undefined
  let [checked, examinedAt] = [init.guard?.progress, 0]
  for (let since = performance.now(); ; await sleep(LOOK_MS, signal)) {
    const left = copiesLeft(init)
    if (left === 0) return
    if (left !== last) {
      since = performance.now()
      yield (last = left)
    } else if (checked !== init.guard?.progress) {
      ;[checked, since] = [init.guard?.progress, performance.now()]
    } else if (performance.now() - since > (stallMs ?? STALL_MS)) {
      const lost = await findLost(init, signal)
      if (lost.length > 0) throw stalledByLoss(init, left, lost)
      const seconds = Math.round((stallMs ?? STALL_MS) / 1000)
      throw stalled(left, init.guard?.withheld[0]?.reason ?? `none has moved for ${seconds} s`)
    } else if (stallMs === undefined && performance.now() - Math.max(since, examinedAt) > LOST_MS) {
      const lost = await findLost(init, signal)
      if (lost.length >= left) throw stalledByLoss(init, left, lost)
      examinedAt = performance.now()
    }
  }
}

interface Lost {
  pin: AgreedPin
  reason: string
}

/** Returns those of the first remaining pins that have failed, and of which no member has a whole copy. */
async function findLost({ cell, mesh, pinsetIndex, leaving, statusOf }: DrainInit, signal: AbortSignal) {
  const pins = (leaving?.() ?? []).slice(0, MAX_EXAMINED).flatMap((cid) => pinOf(cell.tree, cid) ?? [])
  for await (const pin of held(cell.tree, mesh.self, pinsetIndex)) if (pins.push(pin) >= MAX_EXAMINED) break
  const examine = async (pin: AgreedPin): Promise<Lost[]> => {
    const { copies = [] } = (await statusOf?.(pin, signal).catch(() => signal.throwIfAborted())) ?? {}
    const reason = copies.find((copy) => copy.reason)?.reason?.message
    return reason === undefined || copies.some(({ status }) => status === 'pinned') ? [] : [{ pin, reason }]
  }
  return (await Promise.all(pins.map(examine))).flat()
}

function stalledByLoss({ cell }: DrainInit, left: number, lost: readonly Lost[]): CodedError {
  const { pin, reason } = lost[0]!
  const [by] = featureClaims({ ...pin, claims: claimsOn(cell.tree, pin) }).keys()
  const what = by === undefined ? pin.name : ownerOf(by).what
  const more = lost.length > 1 ? `, and of ${lost.length - 1} more` : ''
  const folder = by?.startsWith('folder:') === true ? by.slice('folder:'.length).slice(0, 12) : undefined
  const remove = kairos(`pin rm ${pin.cid} --all-claims`, '')
  // The cell pins the roots of a folder again as long as its history has them.
  const giveUp =
    folder === undefined
      ? `add the content again, or give it up with ${remove}`
      : suggest`${quoted(elsewhere('folder status', ['NAME', '--verify']), '')} on a device names the damaged files and stores them again; then ${kairos(`folder prune ${folder}`, '')} gives up all earlier versions. If the pin is that of a link or a removed folder, run ${remove}`
  const why = `no member has a whole copy of ${pin.cid}${what ? ` (${what})` : ''}${more}: ${reason}`
  return new CodedError('E_DRAIN_STALLED', `${copies(left)} of this node did not move elsewhere: ${why}`, {
    hint: suggest`start any node that has the content. Otherwise ${giveUp}. ${kairos('leave --no-drain', '')} leaves without moving what remains`,
  })
}

async function refuseShort({ cell, mesh, pinsetIndex }: DrainInit): Promise<void> {
  const { tree } = cell
  const isThere = (peerId: string): boolean => peerId === mesh.self || mesh.isConnected(peerId)
  const { count, first } = await findShort(tree, held(tree, mesh.self, pinsetIndex), isThere)
  if (first === undefined) return
  const example = `${first.name || first.cid} wants ${first.wants} copies, but the other members can hold only ${first.has}`
  throw new CodedError('E_DRAIN_SHORT', `no other member can take ${copies(count)} of this node: ${example}`, {
    hint:
      `start the members that are away or add one (${kairos('invite --role full', '')}), ask for fewer copies ` +
      `(${kairos('pin add CID --rmin N', '')}), or leave without moving them: ${kairos('leave --no-drain', '')}`,
  })
}

async function* held(
  tree: PinCell['tree'],
  self: string,
  pinsetIndex: DrainInit['pinsetIndex'],
): AsyncGenerator<AgreedPin> {
  for await (const { cid } of pinsetIndex.find({ by: 'holder', peerId: self })) {
    const pin = pinOf(tree, cid)
    if (pin !== undefined) yield pin
  }
}

function stalled(left: number, why: string): CodedError {
  return new CodedError('E_DRAIN_STALLED', `${copies(left)} of this node did not move elsewhere: ${why}`, {
    hint: `${kairos('pin plan')} shows what repair would move, and ${kairos('pin status')} shows what is slow. Check that pins.repair is true on the leader. To wait longer, use --drain-timeout; to leave without moving the copies, run ${kairos('leave --no-drain')}`,
  })
}

function copies(count: number): string {
  return count === 1 ? '1 copy' : `${count} copies`
}
