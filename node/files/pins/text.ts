import { kairos } from '../../../protocols/shared/advice.ts'
import type { Named } from './types.ts'
import type {
  PinClaim,
  PinCopy,
  PinDocument,
  PinProgress,
  PinReason,
  PinStatusDocument,
  PinSummary,
  RepairPlanDocument,
} from './schemas.ts'
import { allNamesOf } from './marks/name-text.ts'
import { percent } from '../../base/cli/progress.ts'
import { LEAST_OF_ID, narrowTable } from '../../base/cli/narrow.ts'
import { folded, humanDuration, humanSize, list, printable, someOf } from '../../base/cli/text.ts'
import { totalOf, totalText } from './copies/total-text.ts'
import type { HostedCopy } from './hosted-copies.ts'

/** For example `120 agreed; here 80 pinned, 3 under way, 0 failed`. */
export function pinSummaryText({ agreed, pinned, underWay, failed, isChecking, memory }: PinSummary): string {
  const here = `${pinned} pinned, ${underWay} under way, ${failed} failed${isChecking ? ', still being checked' : ''}`
  return `${agreed === null ? '' : `${agreed} agreed; here `}${here}${memory ? `; and ${memory} of memory` : ''}`
}

/** What people are shown as the name of a pin. */
const shownNameOf = ({ name, fileName = '' }: { name: string; fileName?: string }): string => name || fileName

/** The limit on holders that are named in one line. */
const MAX_SHOWN_HOLDERS = 3
const LIST_HEADER = ['CID', 'NAME', 'MODE', 'COPIES', 'AT', 'EXPIRES', 'CREATED', 'SIZE', 'METADATA']

const NARROW_LIST = { ids: ['CID'], drop: ['METADATA', 'CREATED', 'EXPIRES', 'MODE', 'AT', 'SIZE'] }

export function pinsText(pins: PinDocument[], header = true, width?: number): string {
  return narrowTable(LIST_HEADER, pins.map(listColumns), width, { ...NARROW_LIST, isContinued: !header })
}

function listColumns(pin: PinDocument): string[] {
  return [
    pin.cid,
    pin.released ? releasedText(pin.released, 10) : someOf(allNamesOf(pin)) || '-',
    pin.mode,
    pin.total ? `${pin.total.held} of ${pin.total.planned}` : `${wantedText(pin)}${pin.uncounted ? ' here' : ''}`,
    holdersText(pin),
    pin.released?.until ?? pin.expires ?? 'never',
    pin.created,
    typeof pin.bytes === 'number' ? humanSize(pin.bytes) : '-',
    metadataText(pin.metadata),
  ]
}

/** @param chars - how much of the time is shown */
const releasedText = ({ by, until }: NonNullable<PinDocument['released']>, chars?: number): string =>
  `released by ${by}, stays until ${until.slice(0, chars)}`

const uncountedText = ({ uncounted }: Pick<PinDocument, 'uncounted'>): string =>
  uncounted === undefined ? '' : ` in this cell (${uncounted} has not told its count of the other copies)`

export function pinText(pin: PinDocument, width?: number): string {
  return list(
    [
      ['cid', pin.cid],
      ['name', pin.name === '' ? '-' : pin.name],
      ...(pin.fileName === undefined ? [] : [['file', pin.fileName] satisfies [string, string]]),
      ['mode', pin.mode],
      ...(pin.share ? [['shared with', pin.share.join(', ')] satisfies [string, string]] : []),
      ...(pin.public ? [['public', 'yes'] satisfies [string, string]] : []),
      ['copies', pin.total ? totalText(pin.total) : `${wantedText(pin)}${uncountedText(pin)}`],
      ...pin.allocations.map((peer): [string, string] => ['allocated to', pin.names[peer] ?? peer]),
      ['expires', pin.released ? releasedText(pin.released) : (pin.expires ?? 'never')],
      ...(pin.claims ?? []).map((claim): [string, string] => ['claimed by', claimText(claim)]),
      ['priority', String(pin.priority)],
      ['metadata', metadataText(pin.metadata) || '-'],
      ...pin.origins.map((origin): [string, string] => ['origin', origin]),
      ['asked of', pin.names[pin.owner] ?? pin.owner],
      ['created', pin.created],
    ],
    width,
  )
}

/** For example `the followed name @site`, `the owner, until 2030-01-01T00:00:00.000Z`. */
export function claimText({ kind, id = '', expires }: PinClaim): string {
  const name = id.startsWith('ipns/') ? `/${id}` : `@${id}`
  const who = {
    owner: 'the owner',
    name: `the name ${name}`,
    versions: 'the versions of names',
    glyph: 'the glyph',
    privateglyph: 'the glyph',
    token: `the token of ${id}`,
    job: 'a job',
    update: 'an update',
    host: `the tenant ${id.split('/')[0]}`,
    folder: `the folder ${id}`,
    readings: `the readings of ${id.split('/')[0]}`,
  }
  return `${who[kind] ?? kind}${expires === null ? '' : `, until ${expires}`}`
}

/** @param added - the names under which the content is still a version. They count as a part of the owner's claim. */
export function remainingText(cid: string, claims: readonly PinClaim[], added: readonly string[] = []): string {
  const asNames = added.length === 0 ? '' : `, who has added it as ${someOf(added)}`
  const texts = claims.map((claim) => claimText(claim) + (claim.kind === 'owner' ? asNames : ''))
  const by = claims.length === 0 ? '' : `: it is claimed by ${texts.join('; ')}`
  return printable(`${cid} stays pinned${by}`)
}

/** For example `2 to 3`, `every member`. */
function wantedText({ replicationMin: min, replicationMax: max }: Replication): string {
  const count = (copies: number) => (copies === -1 ? 'every member' : String(copies))
  return min === max ? count(min) : `${count(min)} to ${count(max)}`
}

/** For example `alpha-1, alpha-2`, `alpha-1, alpha-2, alpha-3 and 61 more`. */
function holdersText({ allocations, names, total }: PinDocument): string {
  if (allocations.length === 0) return 'here'
  const holders = total?.at ?? allocations.map((peerId) => names[peerId] ?? peerId)
  const shown = holders.slice(0, MAX_SHOWN_HOLDERS)
  const more = holders.length - shown.length
  return `${shown.join(', ')}${more === 0 ? '' : ` and ${more} more`}`
}

type Replication = Pick<PinDocument, 'replicationMin' | 'replicationMax'>

function metadataText(metadata: Record<string, string>): string {
  return Object.entries(metadata)
    .map(([key, value]) => `${key}=${value}`)
    .join(' ')
}

const COPY_HEADER = ['NODE', 'STATUS', 'SINCE', 'TRIES', 'PROGRESS', 'PROVEN']

/**
 * Each copy in a line, and below them why one is not there yet.
 *
 * @param now - Unix milliseconds
 */
export function statusText(status: PinStatusDocument, now: number, width?: number): string {
  const name = ` ${shownNameOf(status)}`.trimEnd()
  const where = status.isOwn ? ', on this node only and not in its cell' : ''
  const open = `${status.share ? `, shared with ${status.share.join(', ')}` : ''}${status.public ? ', public' : ''}`
  const held = status.total ? totalText(status.total) : `${status.pinned} pinned, wanted ${wantedText(status)}`
  const how = `${name}: ${held}${uncountedText(status)}${open}${where}`
  const isNarrow = width !== undefined && status.cid.length + how.length > width
  const title = printable(`${isNarrow ? status.cid.slice(0, LEAST_OF_ID) : status.cid}${how}`)
  const copies = status.copies.map((copy) => copyColumns(copy, now))
  const reasons = status.copies.flatMap(({ reason, ...copy }) =>
    reason === null ? [] : lines(`${nameOf(copy)}: ${reasonText(reason)}`, width),
  )
  const released = status.released
    ? [`${releasedText(status.released)}; ${kairos(`host free ${status.released.by}`)} frees it now`]
    : []
  const notes = [...released, ...(status.hosts ?? []).map((copy) => hostedCopyText(copy, now)), ...outsideLines(status)]
  return `${title}\n${copies.length === 0 ? '' : narrowTable(COPY_HEADER, copies, width, { ids: ['NODE'], drop: ['TRIES', 'PROVEN', 'SINCE'] })}${[...reasons, ...notes.flatMap((line) => lines(line, width))].join('')}`
}

function outsideLines({ outside, public: isPublic }: PinStatusDocument): string[] {
  if (outside === undefined) return []
  const { state, by, sources, withheld } = outside
  const bySource = sources.map(({ source, blocks, bytes, error }) => {
    const got = `${blocks} ${blocks === 1 ? 'block' : 'blocks'} from ${source}`
    return `${got} (${humanSize(bytes)})${error === null ? '' : `: ${error}`}`
  })
  const notPublic =
    withheld === null
      ? 'nothing is public until the sources have supplied the content'
      : `not from outside, and so not public: ${withheld.join(', ')}`
  return [
    `fetch from outside by ${by}: ${state}`,
    ...bySource,
    ...(isPublic && withheld?.length !== 0 ? [notPublic] : []),
  ]
}

function lines(text: string, width = Infinity): string[] {
  return folded(printable(text), width).map((line) => `${line}\n`)
}

function copyColumns(copy: PinCopy, now: number): string[] {
  return [
    nameOf(copy),
    copy.status,
    agoText(copy.since, now),
    String(copy.attempts),
    copy.progress === null ? '-' : progressText(copy.progress),
    copy.proven === null ? 'not yet' : agoText(copy.proven, now),
  ]
}

function nameOf({ name, peerId }: Pick<PinCopy, 'name' | 'peerId'>): string {
  return name === '' ? peerId : name
}

function agoText(time: string, now: number): string {
  const at = Date.parse(time)
  return Number.isNaN(at) ? time : `${humanDuration(Math.max(0, now - at) / 1000)} ago`
}

/** For example `45 % of 64.0 MiB, 12.0 MiB/s`. */
export function progressText({ bytes, totalBytes, bytesPerSecond }: PinProgress): string {
  const part = totalBytes === null ? humanSize(bytes) : `${percent(bytes, totalBytes)} of ${humanSize(totalBytes)}`
  return `${part}, ${humanSize(bytesPerSecond)}/s`
}

const REASONS: Readonly<Record<PinReason['code'], string>> = {
  waiting: 'waits for its turn',
  no_providers: 'no node offers it to this cell',
  dial_failed: 'those that have it cannot be reached',
  fetching: 'is fetching it',
  stalled: 'no more of it comes',
  quota: 'its store has no room',
  too_large: 'it is larger than a pin may be',
  unreachable: 'it does not report this copy',
  proof_failed: 'it could not prove that it holds it',
  storage: 'its disk fails',
  invalid: 'it is not what its CID says',
}

/** A reason of a later release has no words here. */
function reasonText({ code, message, missing, lastBlockSecondsAgo }: PinReason): string {
  return [
    `${REASONS[code] ?? code}${message === '' ? '' : ` (${message})`}`,
    ...(missing === undefined || message.includes(missing) ? [] : [`waits for the block ${missing}`]),
    ...(lastBlockSecondsAgo === undefined ? [] : [`the last block came ${humanDuration(lastBlockSecondsAgo)} ago`]),
  ].join('; ')
}

/** One line while people wait: copies that are held, and how far the others are. */
export function waitingText({ copies, pinned, outside, hosts = [] }: PinStatusDocument): string {
  const { held, planned } = hosts.length > 0 ? totalOf({ copies, hosts }) : { held: pinned, planned: copies.length }
  const under = copies.flatMap(({ progress, ...copy }) =>
    progress === null ? [] : [printable(`${nameOf(copy)} ${progressText(progress)}`)],
  )
  const failures =
    outside?.sources.flatMap(({ source, error }) => (error === null ? [] : [`${source}: ${error}`])) ?? []
  const hosted = hosts.map(({ host, state }) => `at ${host}: ${state}`)
  return [`${held} of ${planned} copies held`, ...under, ...hosted, ...failures].join('; ')
}

const MOVE_HEADER = ['CID', 'NAME', 'WHY', 'ADD', 'DROP']

export function planText(
  { moves, short, lacking = [], counted, more, names }: RepairPlanDocument & Named,
  width?: number,
): string {
  const named = (peers: string[]) => peers.map((peerId) => names[peerId] ?? peerId).join(', ') || '-'
  const rows = moves.map(({ cid, name, reason, add, drop }) => [
    cid,
    name,
    reason.replaceAll('_', ' '),
    named(add),
    named(drop),
  ])
  return [
    moves.length === 0 ? 'nothing is to be moved\n' : narrowTable(MOVE_HEADER, rows, width, { ids: ['CID'] }),
    more === 0 ? '' : `and ${more} more\n`,
    ...short.flatMap(({ cid, name, wants, has }) =>
      lines(`short: ${cid} ${name} has ${has} of ${wants} copies, and no member can take another`, width),
    ),
    ...lacking.flatMap(({ cid, name, wants, has }) =>
      lines(`short: ${cid} ${name} has ${has} of ${wants} copies for now`, width),
    ),
    ...(counted === undefined
      ? []
      : lines(`only the copies of the first ${counted} pins were counted; ${kairos('stable')} counts all`, width)),
  ].join('')
}

/** For example `at beta: held, proven 3h ago`. */
function hostedCopyText({ host, state, message, proven, fault }: HostedCopy, now: number): string {
  const ago = (time: string): string => `${humanDuration(Math.max(0, now - Date.parse(time)) / 1000)} ago`
  const parts = [
    `at ${host}: ${state}`,
    message === '' ? '' : ` (${message})`,
    proven === null ? '' : `, proven ${ago(proven)}`,
    fault === null || fault.message === message ? '' : `; ${ago(fault.at)}, ${fault.message}`,
  ]
  return printable(parts.join(''))
}
