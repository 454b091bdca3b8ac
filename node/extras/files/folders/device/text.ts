import { kairos } from '../../../../../protocols/shared/advice.ts'
import { counted, humanDuration, humanSize, list, printable, table } from '../../../../base/cli/text.ts'
import type { Extracted, FolderRow, FolderStatus, Recovered } from './routes.ts'

type DirectDevice = NonNullable<FolderStatus['direct']>['devices'][number]

const MAX_WAITING = 20

export const amount = ({ files, bytes }: { files: number; bytes: number }): string =>
  `${counted(files, 'file')}, ${humanSize(bytes)}`

const section = (title: string, lines: string[]): string[] =>
  lines.length === 0 ? [] : ['', `${title}:`, ...lines.map((line) => `  ${printable(line)}`)]

export const skippedLines = (skipped: Extracted['skipped']): string[] =>
  section(
    'Skipped',
    skipped.map(({ path, reason }) => `${path}: ${reason}`),
  )

function stateOf({ state, waitingFor, levelWith = [] }: FolderRow): string {
  if (waitingFor === undefined) return state
  return `waiting for ${waitingFor.join(', ')}${levelWith.length === 0 ? '' : `; level with ${levelWith.join(', ')}`}`
}

export function foldersText(folders: FolderRow[]): string {
  if (folders.length === 0)
    return [
      `This device syncs no folders. Add one with: ${kairos('folder add DIRECTORY', '')}`,
      `To sync one that is shared with this device: ${kairos('folder join NAME DIRECTORY', '')}`,
    ].join('\n')
  const rows = folders.map((one) => [one.name, one.id.slice(0, 12), stateOf(one), amount(one), one.directory])
  return table(
    ['NAME', 'ID', 'STATE', 'SIZE', 'DIRECTORY'],
    rows.map((row) => row.map(printable)),
  )
}

export const membersText = (members: FolderStatus['members']): string =>
  table(
    ['NODE', 'ROLE', 'PEER ID'],
    members.map(({ name, role, peerId }) => [printable(name ?? '-'), role, printable(peerId)]),
  )

function copyLines({ copies, cell }: FolderStatus): string[] {
  if (copies === null) return [`unknown, because the home cell ${cell} did not report them`]
  const hosts = copies.hosts.map(({ host, state, message }) => `${host}: ${state}${message && ` (${message})`}`)
  const none = `no other operator keeps a copy; ${kairos('folder hosts', '"')} adds one`
  const home =
    copies.holders === 0
      ? 'no node has confirmed a complete copy yet'
      : `complete on ${counted(copies.holders, 'node')}`
  return [`home cell ${cell}: ${home}`, ...(hosts.length > 0 ? hosts : [none])]
}

const periodText = (seconds: number): string =>
  seconds % 86_400 === 0 ? counted(seconds / 86_400, 'day') : humanDuration(seconds)

export function retentionText({
  keepSeconds,
  thinAfterSeconds,
}: {
  keepSeconds: number
  thinAfterSeconds: number
}): string {
  const every = `every version for ${periodText(thinAfterSeconds)}`
  return thinAfterSeconds < keepSeconds ? `${every}, and one of each day for ${periodText(keepSeconds)}` : every
}

function historyText(history: NonNullable<FolderStatus['history']>): string {
  const size = history.bytes === null ? 'being measured' : humanSize(history.bytes)
  return `${size} at the home cell, which keeps ${retentionText(history)}`
}

function pendingText({ bytesPerSecond, secondsLeft, ...left }: FolderRow['pending']): string {
  if (bytesPerSecond === undefined || secondsLeft === undefined) return amount(left)
  return `${amount(left)}, at ${humanSize(bytesPerSecond)}/s, about ${humanDuration(secondsLeft)} left`
}

function trashText({ name, trash }: FolderStatus): string {
  if (trash.unstored === 0) return amount(trash)
  return `${amount(trash)}; no stored version has ${trash.unstored} of them, see ${kairos(`folder trash ls ${name}`, '"')}`
}

const DEVICE_STATES = { syncing: 'syncing', paused: 'paused', failed: 'cannot sync', 'in sync': '', incomplete: '' }

function progressText({ progress }: NonNullable<FolderStatus['devices']>[number]): string {
  if (progress === null) return 'has not reported any progress'
  const { state, versionsBehind, skipped, isPartial, ageSeconds } = progress
  const age = `reported ${humanDuration(ageSeconds)} ago`
  if (state === 'left') return `has stopped syncing the folder (${age})`
  const behind = versionsBehind === null ? 'at another version' : `${counted(versionsBehind, 'version')} behind`
  const facts = [
    versionsBehind === 0 ? 'up to date' : behind,
    DEVICE_STATES[state],
    skipped > 0 && `skips ${counted(skipped, 'file')}`,
    isPartial && 'holds only a part',
  ]
  return `${facts.filter(Boolean).join(', ')} (${age})`
}

function neighbourText({ state, reason, differences = 0, waiting = 0 }: DirectDevice): string {
  if (state === 'absent') return reason === undefined ? 'not connected' : `takes no part now, because ${reason}`
  const facts = [
    state === 'level' ? 'level with this device' : 'not level with this device',
    differences > 0 && `differs in ${counted(differences, 'file')}`,
    reason,
    waiting > 0 && `has ${counted(waiting, 'change')} that only the home cell can pass on`,
  ]
  return facts.filter(Boolean).join(', ')
}

function nodeLines({ members, devices, direct }: FolderStatus): string[] {
  const neighbours = direct?.devices ?? []
  const lines = members.map(({ name, peerId, role }) => {
    const [device, neighbour] = [
      devices?.find((one) => one.peerId === peerId),
      neighbours.find((one) => one.peerId === peerId),
    ]
    const progress = neighbour ? neighbourText(neighbour) : device && progressText(device)
    return `${name ?? neighbour?.name ?? peerId}: ${role}${progress === undefined ? '' : `, ${progress}`}`
  })
  // A device that has started without its home cell knows only the writers.
  if (members.length === 0) return neighbours.map((one) => `${one.name}: ${neighbourText(one)}`)
  const unknown = 'their progress is unknown, because no node of the home cell has answered'
  return devices === undefined && members.length > 1 && neighbours.length === 0 ? [...lines, unknown] : lines
}

function directText({ direct, levelWith }: FolderStatus): string | undefined {
  if (direct?.obstacle !== undefined) return `off, because ${direct.obstacle}`
  if (direct === undefined || levelWith === undefined) return undefined
  const level = levelWith.length === 0 ? 'level with no other device' : `level with ${levelWith.join(', ')}`
  return direct.uncommitted === 0
    ? level
    : `${level}; the home cell has yet to store ${counted(direct.uncommitted, 'change')}`
}

function waitingLines({ direct }: FolderStatus): string[] {
  const lines = (direct?.waiting ?? []).map(({ path, reason }) => `${path}: ${reason}`).sort()
  return lines.length > MAX_WAITING ? [...lines.slice(0, MAX_WAITING), `and ${lines.length - MAX_WAITING} more`] : lines
}

export function statusText(status: FolderStatus): string {
  const { name, id, directory, state, reason, pending, version, waitingFor } = status
  const pairs: [string, string][] = [
    ['folder', `${name} (${id.slice(0, 12)})`],
    ['directory', directory],
    ['state', reason === null ? state : waitingFor === undefined ? `${state}: ${reason}` : reason],
    ['size', amount(status)],
  ]
  const direct = directText(status)
  if (direct !== undefined) pairs.push(['direct sync', direct])
  if (status.only !== undefined) pairs.push(['holds only', status.only.join(', ')])
  if (status.symlinks === true) pairs.push(['symbolic links', 'synced'])
  if (pending.files > 0) pairs.push(['pending', pendingText(pending)])
  if (status.history !== undefined) pairs.push(['history', historyText(status.history)])
  pairs.push(['trash', trashText(status)])
  if (version !== null) pairs.push(['version', version])
  return [
    list(pairs.map(([label, value]) => [label, printable(value)])).trimEnd(),
    ...section('Copies', copyLines(status)),
    ...section('Nodes', nodeLines(status)),
    ...section('Changes that wait', waitingLines(status)),
    ...section('Sent later, because they keep changing', status.delayed ?? []),
    ...section('Warnings', status.warnings ?? []),
    ...section('Conflict copies', status.conflicts),
    ...skippedLines(status.skipped),
  ].join('\n')
}

export function extractedText(done: Extracted): string {
  const { name, at, directory, version, skipped } = done
  const summary = printable(`Wrote ${amount(done)} of ${name} to ${directory}.`)
  return [
    summary,
    `The version is ${version}, from ${at}.`,
    ...staleLines(done),
    ...(done.only
      ? ['Only the paths that this device holds were written. To get the others, name them or add --to.']
      : []),
    ...section('Written under another name', done.renamed ?? []),
    ...skippedLines(skipped),
  ].join('\n')
}

export function staleLines({ stale }: Pick<Extracted, 'stale'>): string[] {
  return stale ? ['The home cell did not answer, so only this node’s store was read. Later versions may exist.'] : []
}

export function recoveredText(done: Recovered): string {
  const missing = (done.missing ?? []).map(({ path, reason }) => `${path}: ${reason}`)
  const verdict = done.isComplete === false ? ['', 'The recovery is incomplete.'] : []
  return [extractedText(done), ...section('Missing', missing), ...verdict].join('\n')
}
