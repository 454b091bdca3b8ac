import { kairos } from '../../../protocols/shared/advice.ts'
import { humanDuration, humanSize, list, printable, someOf, table } from '../../base/cli/text.ts'
import { formatClocks, formatTGlobal } from '../../mesh/chain/index.ts'
import type { MemoryDocument } from '../journal/index.ts'
import { SITE_ROUND_BYTES, type KeptMemory, type MemoryContent } from './routes.ts'

type Line = [label: string, text: string | false | undefined]

const VERIFIED = {
  all: 'yes, the node of the journal has signed all of it',
  checkpoint:
    'only the checkpoint; the phases and times are unproved without a full node of that cell, or `memory show CID --key-file FILE`',
  stranger: 'only the signature; this node does not know the signer, and anybody can sign with a new key',
  nothing: 'no, some of it has no signature',
}

const MISSING = '(no node that can be reached has its text)'

const formatLines = (lines: Line[]): string =>
  list(lines.flatMap(([label, text]): [string, string][] => (text ? [[label, text]] : [])))

function formatTSync(tSync: MemoryDocument['tSync'] | undefined): string {
  if (!tSync) return '-'
  const source = tSync.source === 'clocks' ? 'the clock' : (tSync.signal ?? 'the sensor')
  return `${tSync.value.toFixed(2)} of ${source}, ${tSync.isInStep ? 'in step' : 'not in step'}`
}

function formatNodes({ nodes = [] }: MemoryDocument | MemoryContent): string {
  const rows = nodes.map((node) => [
    printable(node.name),
    printable(formatTSync(node)),
    humanDuration(node.ageMs / 1000),
  ])
  return rows.length < 2 ? '' : `\n${table(['NODE', 'T_SYNC', 'AGE'], rows)}`
}

const DETAILS = ['clocks', 'sensors', 'epoch', 'entry', 'journal']

function listState(state: MemoryDocument | MemoryContent, isLong: boolean): Line[] {
  const { time, tSync, tGlobal, mesh, height, reporting, index, note, origin, clocks } = state
  const hasPeers = clocks !== undefined || (reporting ?? 0) > 0
  const isOfClocks = tGlobal?.source === 'clocks'
  const sensors = mesh && !mesh.isUnknown && { value: Math.sqrt(mesh.magnitudeSquared), isLocked: mesh.collapsed }
  const lines: Line[] = [
    ['T_sync', tSync ? formatTSync(tSync) : undefined],
    [
      'T_global',
      tGlobal
        ? isOfClocks && clocks
          ? formatClocks(clocks)
          : formatTGlobal(tGlobal)
        : tGlobal === null && 'not signed',
    ],
    ['time', time],
    ['clocks', tGlobal?.source === 'sensors' && clocks && formatClocks(clocks)],
    ['sensors', tGlobal?.source !== 'sensors' && !!sensors && formatTGlobal({ source: 'sensors', ...sensors })],
    [
      'epoch',
      height && hasPeers
        ? `${height}; ${kairos(`epoch show ${height}`)} has the T_sync of each node`
        : height?.toString(),
    ],
    ['entry', index !== undefined && `${index} of the journal`],
    ['journal', origin],
    ['note', 'isTextMissing' in state ? MISSING : note],
    ['record', 'record' in state && printable(JSON.stringify(state.record))],
  ]
  return isLong ? lines : lines.filter(([label]) => !DETAILS.includes(label))
}

export function formatState(state: MemoryDocument, isLong: boolean): string {
  const { cid, isPinned, reason } = state
  return (
    formatLines([
      ...listState(state, isLong),
      ['cid', cid],
      ['pin', isPinned ? 'pinned' : reason && `not pinned: ${reason}`],
    ]) + (isLong ? formatNodes(state) : '')
  )
}

export function formatContent(content: MemoryContent, isLong: boolean): string {
  const signers = Object.entries(content.signers).map(
    ([peerId, name]) => name ?? `${peerId} (no member that this node knows)`,
  )
  const hasStranger = content.kind === 'snapshot' && Object.values(content.signers).includes(null)
  const head = formatLines([
    ...listState(content, isLong),
    ['forgotten', content.isForgotten && 'yes, the cell has erased its note and its record'],
    ['signer', signers.join(', ')],
    ['verified', VERIFIED[hasStranger ? 'stranger' : content.verified]],
    ['kind', content.kind],
  ])
  const rows = content.stretches.map(({ cid, origin, name, from, to, phases, state, verified }) =>
    [cid, name, origin.split('/')[2] ?? '', from, to, String(phases), formatTSync(state?.tSync), verified].map((text) =>
      printable(text),
    ),
  )
  return rows.length === 0
    ? head + (isLong ? formatNodes(content) : '')
    : `${head.trimEnd()}\n\n${table(['STRETCH', 'NAME', 'PEER', 'FROM', 'TO', 'PHASES', 'T_SYNC', 'VERIFIED'], rows)}`
}

export function formatMemories(memories: readonly MemoryDocument[], isLong: boolean): string {
  const rows = memories.map(({ tSync, tGlobal, time, node = '-', cid = '-', note = '', record, isTextMissing }) => [
    ...[tSync, tGlobal].map((one) => one?.value.toFixed(2) ?? '-'),
    time,
    node,
    cid,
    isTextMissing ? MISSING : note,
    ...(isLong ? [record ? JSON.stringify(record) : ''] : []),
  ])
  const header = ['T_SYNC', 'T_GLOBAL', 'TIME', 'NODE', 'CID', 'NOTE', ...(isLong ? ['RECORD'] : [])]
  return rows.length === 0 ? 'No memory matches.' : table(header, rows)
}

function formatSealing({ isOn, beginsAfter, spaceBytes }: KeptMemory): string {
  if (isOn) return 'daily'
  if (beginsAfter !== undefined) return `begins after ${beginsAfter}, or now with ${kairos('memory keep')}`
  if (spaceBytes === null)
    return `not begun; a new cell begins on its second day, and any cell with ${kairos('memory keep')}`
  return `off; ${kairos('memory keep')} turns it on`
}

export function formatKept(kept: KeptMemory): string {
  const { keepSeconds, spaceBytes, hosts, hasRecoveryKey, recoveryKeys, bytes, roots, waiting } = kept
  const head = formatLines([
    ['sealing', formatSealing(kept)],
    [
      'kept for',
      keepSeconds === null ? 'as long as journal.keep_s says' : keepSeconds === 0 ? 'ever' : humanDuration(keepSeconds),
    ],
    ['space', `${humanSize(bytes)}${spaceBytes === null ? '' : ` of ${humanSize(spaceBytes)}`}`],
    ['hosts', hosts.join(', ') || 'none'],
    ['recovery key', recoveryKeys > 1 ? `yes, ${recoveryKeys} keys` : hasRecoveryKey ? 'yes' : 'none'],
    ['snapshots', formatSnapshots(kept)],
    [
      'waiting',
      waiting &&
        `the entries of ${someOf(waiting)} beyond ${humanSize(SITE_ROUND_BYTES)}; run ${kairos('memory seal')} again`,
    ],
  ])
  const rows = roots.map((root) => [
    root.cid,
    root.from ?? '-',
    root.to ?? '-',
    humanSize(root.bytes),
    root.state,
    root.heldAt.join(', ') || '-',
  ])
  const snapshots = (kept.snapshots ?? []).map(({ cid, created, name = '-', note = '' }) => [cid, created, name, note])
  return [
    `${head.trimEnd()}\n`,
    ...(rows.length === 0 ? [] : [table(['ROOT', 'FROM', 'TO', 'SIZE', 'STATE', 'HELD AT'], rows)]),
    ...(snapshots.length === 0 ? [] : [table(['SNAPSHOT', 'PINNED', 'NODE', 'NOTE'], snapshots)]),
  ].join('\n')
}

function formatSnapshots({ snapshots, moreSnapshots = 0 }: KeptMemory): string {
  if (snapshots === undefined) return `${kairos('memory ls')} lists them`
  const count = snapshots.length + moreSnapshots
  if (count === 0) return `none; ${kairos('memory snapshot')} takes one`
  return moreSnapshots === 0 ? String(count) : `${count}; ${kairos('memory ls --all')} lists all`
}
