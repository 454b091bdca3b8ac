import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import type { PinCopy, PinStatusDocument, PinWait } from './schemas.ts'
import { isForGood, isRefusal } from './tracker/index.ts'

const FIRST_LOOK_MS = 25
const LAST_LOOK_MS = 1_000
/** A wait without a timeout waits this long for holders that are unreachable or cannot store, if the pin has its minimum without them. */
const SPARE_HOLDER_MS = 3_000

/**
 * Looks again and again, with growing pauses, until enough copies are pinned. Yields each status that has changed.
 *
 * Without a timeout, it does not wait long for holders that the minimum does not need and that are unreachable or cannot
 * store, because that may never change. It does not wait at all for those that are known to be away.
 *
 * @param doneHere - aborts when the copy of this node is whole: that ends a pause
 * @throws {CodedError} E_PARAMETER where more copies are waited for than there are to be, E_DAG_TOO_LARGE or
 *   E_CONTENT_MALFORMED where too many have failed for good, E_TIMEOUT; saying what is missing
 */
export async function* untilPinned(
  look: () => Promise<PinStatusDocument>,
  { copies, timeoutMs }: PinWait,
  signal: AbortSignal,
  doneHere?: AbortSignal,
  now: () => number = () => performance.now(),
): AsyncGenerator<PinStatusDocument> {
  const deadline = timeoutMs === undefined ? Infinity : now() + timeoutMs
  let last = ''
  let stuckSince: number | undefined
  for (let looks = 0; ; looks += 1) {
    const wake = doneHere?.aborted === false ? anySignal([signal, doneHere]) : signal
    const status = await look()
    refuseTooMany(status, copies)
    const text = JSON.stringify(status)
    if (text !== last) {
      yield status
      looks = Math.min(looks, 2)
    }
    last = text
    if (isEnough(status, copies)) return
    refuseFailed(status, copies)
    stuckSince = timeoutMs === undefined && lacksOnlyStuck(status) ? (stuckSince ?? now()) : undefined
    const stuckMs = stuckSince === undefined ? 0 : now() - stuckSince
    const isKnownAway =
      stuckSince !== undefined && status.copies.every((one) => one.status === 'pinned' || one.isAway || isAsleep(one))
    if ((isKnownAway || stuckMs >= SPARE_HOLDER_MS) && copies === undefined && hasMinimum(status)) return
    const ms = backoffMs(looks, FIRST_LOOK_MS, LAST_LOOK_MS)
    if (now() + ms > deadline) throw late(status, copies)
    await sleep(ms, wake).catch(() => signal.throwIfAborted())
  }
}

function isEnough(status: PinStatusDocument, wanted: number | undefined): boolean {
  const { pinned, copies, replicationMin } = status
  if (wanted !== undefined) return pinned >= wanted
  if (copies.some(isAsleep)) return pinned >= Math.max(1, replicationMin) && isPinnedWhereAwake(status)
  return copies.length > 0 && copies.every(({ status }) => status === 'pinned')
}

/** Whether all copies are pinned, except those of members that sleep and are away. */
export function isPinnedWhereAwake({ copies }: PinStatusDocument): boolean {
  return copies.every((copy) => copy.status === 'pinned' || isAsleep(copy))
}

function isAsleep({ sleeps, status }: PinCopy): boolean {
  return sleeps === true && status === 'remote'
}

function lacksOnlyStuck({ copies }: PinStatusDocument): boolean {
  const isStuck = (copy: PinCopy): boolean => isUnreachable(copy) || hasRefused(copy)
  return copies.some(isStuck) && copies.every((copy) => copy.status === 'pinned' || isStuck(copy) || isAsleep(copy))
}

function hasRefused({ attempts, reason }: PinCopy): boolean {
  return attempts > 0 && isRefusal(reason)
}

function isUnreachable({ status }: PinCopy): boolean {
  return status === 'cluster_error'
}

/** A negative minimum asks for a copy on every member. */
function hasMinimum({ pinned, replicationMin }: PinStatusDocument): boolean {
  return replicationMin > 0 && pinned >= replicationMin
}

/** Copies in one failure domain count as one, however many are pinned. */
function refuseTooMany({ cid, pinned, copies }: PinStatusDocument, wanted: number | undefined): void {
  if (wanted === undefined || copies.length === 0) return
  const isWhole = copies.every(({ status }) => status === 'pinned')
  const most = isWhole ? pinned : copies.length
  if (wanted <= most) return
  throw new CodedError(
    'E_PARAMETER',
    `${cid}: cannot wait for ${wanted} copies, because at most ${most} will be counted`,
    {
      hint: 'the pin was added; wait for fewer copies, or ask for more copies with --rmin and --rmax',
    },
  )
}

function refuseFailed({ cid, copies }: PinStatusDocument, wanted = copies.length): void {
  const failed = copies.filter(isLost)
  const [first] = failed
  if (first === undefined || copies.length - failed.length >= wanted) return
  const { code, message } = first.reason!
  throw new CodedError(
    code === 'too_large' ? 'E_DAG_TOO_LARGE' : 'E_CONTENT_MALFORMED',
    `${cid} cannot be pinned: ${first.name}: ${message}`,
    { hint: `retrying will not help; ${kairos('pin rm')} removes the pin` },
  )
}

function isLost({ status, reason }: PinCopy): boolean {
  return status === 'pin_error' && reason !== null && isForGood(reason)
}

function late({ cid, pinned, copies }: PinStatusDocument, wanted = copies.length): CodedError {
  const stuck = copies.filter(({ status }) => status !== 'pinned')
  const why = stuck.map(({ name, status, reason }) => `${name} is ${status}${reason ? ` (${reason.message})` : ''}`)
  const away = stuck.filter(isUnreachable).map(({ name }) => name)
  return new CodedError('E_TIMEOUT', `${cid}: ${pinned} of ${wanted} copies are pinned; ${why.join('; ')}`, {
    hint:
      away.length === 0
        ? `the pin is agreed and pinning continues: ${kairos('pin status')} shows its progress`
        : `The pin is agreed, and pinning continues when ${away.join(' and ')} can be reached. To use other holders, run ` +
          `${kairos(`pin add ${cid} --replication N --allocations NAME,NAME`)}. ` +
          'To wait for fewer copies, give --wait-limit; to wait longer, give --wait-timeout.',
  })
}
