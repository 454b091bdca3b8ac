import { kairos } from '../../../../protocols/shared/advice.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { counted, folded, printable } from '../../../base/cli/text.ts'
import type { SyncOverview } from './schema.ts'
import {
  describeGlobal,
  describeRow,
  describeSelf,
  describeSource,
  formatOffset,
  formatT,
  titleOffset,
} from './words.ts'

/** The label and the value come before the words. */
const INDENT = 'T_global  0.00  '.length

/** The screen of `kairos coherence`. It has the same shape for clocks and for sensors, which may stand below the clocks. */
export function formatOverview(overview: SyncOverview, width: number | undefined, isBelow = false): string {
  const { self, signed, nodes, moreNodes } = overview
  const fold = (text: string, room = width): string[] =>
    room === undefined ? [printable(text)] : folded(printable(text), Math.max(20, room))
  const line = (label: string, value: string, words: string): string =>
    `${label.padEnd(8)}  ${value.padStart(4)}  ${fold(words, width && width - INDENT).join(`\n${' '.repeat(INDENT)}`)}\n`
  const more =
    moreNodes === 0 ? '' : `(${counted(moreNodes, 'more node')}; ${kairos('query coherence --all')} asks each)\n`
  const parts = [
    `${fold(describeSource(overview)).join('\n')}\n`,
    line(isBelow ? 'own' : 'T_sync', formatT(self.tSync), describeSelf(overview)) +
      line(isBelow ? 'sensors' : 'T_global', formatT(signed?.tGlobal), describeGlobal(overview)),
    nodes.some(({ isSelf }) => !isSelf) ? formatNodes(overview, width) + more : '',
    adviseOn(overview)
      .flatMap((advice) => fold(advice))
      .map((text) => `${text}\n`)
      .join(''),
  ]
  return parts.filter(Boolean).join('\n')
}

function formatNodes(overview: SyncOverview, width: number | undefined): string {
  const { nodes, lagBehind } = overview
  const hasCells = new Set(nodes.map(({ cell }) => cell)).size > 1
  const offset = lagBehind === null ? titleOffset(overview).toUpperCase() : `BEHIND ${printable(lagBehind)}`
  const offsets = nodes.map((row) => formatOffset(row, overview))
  const room = Math.max(offset.length, ...offsets.map(({ length }) => length))
  const rows = nodes.map((row, at) => [
    row.name,
    ...(hasCells ? [row.cell] : []),
    formatT(row.tSync),
    offsets[at]!.padStart(room),
    row.state !== 'in-step' ? describeRow(row) : row.counts ? '' : 'in step, but not counted',
  ])
  const header = ['NODE', ...(hasCells ? ['CELL'] : []), 'T_SYNC', offset.padStart(room), '']
  return narrowTable(header, rows, width, { ids: ['NODE'], drop: hasCells ? ['CELL'] : [] })
}

function adviseOn({ source, unsigned, hasSensors, feedsChain }: SyncOverview): string[] {
  if (source === 'sensors') return []
  return [
    ...(unsigned?.reason === 'alone' ? [`To add a machine, run ${kairos('invite')}.`] : []),
    ...(unsigned?.reason === 'off' ? [`${kairos('doctor')} says what the switch waits for.`] : []),
    ...(feedsChain
      ? []
      : [`To compare a sensor instead, see ${hasSensors ? '--chain in ' : ''}${kairos('help signal add')}.`]),
  ]
}
