import type { Tree } from '../../../../consensus/cell-state/index.ts'
import {
  command,
  elsewhere,
  joinAdvice,
  kairos,
  phrase,
  suggest,
  type Action,
  type Advice,
} from '../../../../protocols/shared/advice.ts'
import { reportsStaleHead } from '../../../../protocols/shared/released-texts.ts'
import { counted, humanDuration, humanSize, printable } from '../../../base/cli/text.ts'
import { advice, bad, good, lasting, warning, type Finding } from '../../../base/host/findings.ts'
import {
  isFolder,
  isoOf,
  totalOf,
  totalText,
  wantedCopies,
  type CopyRow,
  type PinStatusDocument,
} from '../../../files/pins/index.ts'
import { tenants } from './commands.ts'

/** `doctor` counts the copies of each pin if no more than so many have hosts. */
const MAX_NAMED = 3
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

function adviseMerge(subject: string): Advice {
  const id = subject.slice('folder:'.length).slice(0, 12)
  return suggest`An owner of the folder must merge the host’s version. Start the owner’s device, and join the folder there if necessary. If the host still refuses, ${command('folder status', [id], { on: 'nodes' })} there says what to do. If no owner is left, remove the lost ones with ${kairos('member rm')}, and follow the finding “folder owners”.`
}

export interface HostProblem {
  host: string
  isBad: boolean
  message: string
  remedy: Advice
  /** Why no command ends the warning. */
  stays?: string
}

export interface CheckTimes {
  now: number
  auditPeriodMs: number
  hasLeft(cell: string): boolean
}

/** Returns the worst trouble at each host, the bad ones first. */
export function troublesOf(rows: Iterable<CopyRow>, times: CheckTimes): HostProblem[] {
  const all = [...rows].flatMap((row) => troubleOf(row, times) ?? []).sort((a, b) => Number(b.isBad) - Number(a.isBad))
  return [...Map.groupBy(all, ({ host }) => host).values()].map((ofHost) => {
    const more = ofHost.length > 1 ? ` (and ${ofHost.length - 1} more there)` : ''
    return { ...ofHost[0]!, message: printable(ofHost[0]!.message + more) }
  })
}

function troubleOfLeft({ subject, host }: CopyRow): HostProblem {
  const chosen = { if: 'chosen' } as const
  const remedy = isFolder(subject)
    ? suggest`Name the hosts that remain with ${command('folder hosts', [subject.slice('folder:'.length).slice(0, 12), '--with', 'CELLS'], { on: 'nodes', ...chosen })} on a device that owns the folder; --with "" names none.`
    : suggest`Stop using that host with ${command('pin add', [subject, '--without', host], chosen)}, and add --with CELL for a copy elsewhere.`
  return { host, isBad: false, message: `${host} has left the mesh, so the copy of ${subject} there is lost`, remedy }
}

function troubleOf(row: CopyRow, { now, auditPeriodMs, hasLeft }: CheckTimes): HostProblem | undefined {
  const { subject, host, state, message, since, provenAt, fault } = row
  if (hasLeft(host)) return troubleOfLeft(row)
  const look = isFolder(subject) ? kairos('folder status') : kairos(`pin status ${subject}`)
  const trouble = (isBad: boolean, text: string, ask: string | Advice): HostProblem => {
    return {
      host,
      isBad,
      message: text,
      remedy: suggest`Ask the operator of ${host} to ${ask}, or add another host. See ${look}.`,
    }
  }
  const there = (verb: string, ...args: string[]): Action => command(verb, args, { on: 'cells', names: [host] })
  const copy = `the copy of ${subject} at ${host}`
  const age = humanDuration(Math.max(0, now - since) / 1000)
  const allow = there('host allow', 'CELL', '--space', 'SIZE')
  if (state === 'full') return trouble(true, message, phrase('allow more space', allow))
  if (reportsStaleHead(row)) return { host, isBad: true, message, remedy: adviseMerge(subject) }
  if (state === 'refused')
    return trouble(true, message, suggest`check ${there('host ls')} and allow this cell with ${allow}`)
  if (state === 'failed')
    return trouble(true, `${copy} has failed: ${message}`, suggest`run ${there('repo verify', '--repair')}`)
  if (fault !== null && now - fault.at < DAY_MS) {
    const text = `at ${isoOf(fault.at)}, ${fault.message}`
    const recent = trouble(state !== 'held', text, suggest`check its disk and ${there('doctor')}`)
    return recent.isBad ? recent : { ...recent, stays: 'the copy is held again, and its fault is shown for a day' }
  }
  if (state === 'unreachable' && now - since > HOUR_MS)
    return trouble(false, `for ${age}, ${message}`, phrase('start its nodes', there('run')))
  if (state === 'fetching' && now - since > DAY_MS)
    return trouble(false, `${copy} has been incomplete for ${age}`, suggest`check ${there('pin status')}`)
  if (state === 'held' && now - Math.max(since, provenAt ?? 0) > Math.max(3 * auditPeriodMs, HOUR_MS))
    return trouble(false, `${copy} has not passed an audit for three periods`, suggest`check ${there('doctor')}`)
  return undefined
}

export async function checkCopies(
  tree: Tree,
  times: CheckTimes,
  statusOf: (cid: string) => Promise<PinStatusDocument>,
): Promise<Finding[]> {
  const check = 'hosted copies'
  const rows = wantedCopies(tree).toArray()
  if (rows.length === 0) return []
  const troubles = troublesOf(rows, times)
  const [worst] = troubles
  const named = troubles.slice(0, 4).map(({ message }) => message)
  if (troubles.length > named.length) named.push(`and ${troubles.length - named.length} more`)
  // A lost copy never returns, so its remedy must not hide behind that of another host.
  const lost = troubles.find(({ host }) => times.hasLeft(host))
  const remedy = joinAdvice(troubles.filter((one) => one === worst || one === lost).map((one) => one.remedy))
  if (worst !== undefined) {
    const finding = (worst.isBad ? bad : warning)(check, named.join('; '), remedy)
    return [worst.stays === undefined ? finding : lasting(finding, worst.stays)]
  }
  const held = rows.filter(({ state }) => state === 'held').length
  const subjects = [...new Set(rows.map(({ subject }) => subject))]
  const canName = subjects.length <= MAX_NAMED && !subjects.some(isFolder)
  const statuses = canName ? await Promise.all(subjects.map(statusOf)).catch(() => []) : []
  const counts = statuses.map((one) => `${one.name || one.fileName || one.cid} has ${totalText(totalOf(one))}`)
  const atHosts = `${held} of ${rows.length} held at ${[...new Set(rows.map(({ host }) => host))].join(', ')}`
  return [good(check, printable(counts.join('; ')) || atHosts)]
}

export const MORE_ROOM = suggest`Raise content.quota_bytes or free the disk, or lower an allowance with ${command('host allow', ['CELL', '--space', 'SIZE'], { if: 'chosen' })}.`

/** Says so if the tenants may store more than fits. @param freeBytes - the room for pins on this node */
export function shortageOf(tree: Tree, freeBytes: number): string | undefined {
  const promised = tenants
    .entries(tree)
    .reduce((sum, [, one]) => sum + (one.endsAt === null ? Math.max(0, one.spaceBytes - one.usedBytes) : 0), 0)
  if (promised <= freeBytes) return undefined
  return `tenants may use ${humanSize(promised)} more, but this node has room for only ${humanSize(freeBytes)}`
}

/** Such a copy may be the last one, so only the owner ends it. */
export function checkLeftTenants(tree: Tree, hasLeft: CheckTimes['hasLeft']): Finding[] {
  const left = tenants
    .entries(tree)
    .filter(([cell, { endsAt, roots }]) => endsAt === null && roots > 0 && hasLeft(cell))
  return Array.from(left, ([cell, { usedBytes }]) =>
    advice(
      'former tenant',
      `${cell} has left the mesh, and this cell still keeps ${humanSize(usedBytes)} for it, which may be the last copy`,
      suggest`Keep what you need of ${kairos('pin ls')} with ${kairos('pin add CID')}, and let the owners of its folders run ${elsewhere('folder move')}. Then free the space with ${command('host rm', [cell], { if: 'chosen' })}, which also ends the earlier versions of those folders.`,
      `decide about the copies of ${cell}, which has left`,
    ),
  )
}

export function checkTenants(tree: Tree, freeBytes: number): Finding[] {
  const check = 'hosting'
  const all = tenants.entries(tree).toArray()
  if (all.length === 0) return []
  const used = all.reduce((sum, [, { usedBytes }]) => sum + usedBytes, 0)
  const message = `${humanSize(used)} kept for ${counted(all.length, 'tenant')}`
  const shortage = shortageOf(tree, freeBytes)
  return [shortage === undefined ? good(check, message) : warning(check, `${message}; ${shortage}`, MORE_ROOM)]
}
