import type { Command } from 'commander'
import type { Io } from '../../../base/cli/io.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { humanDuration } from '../../../base/cli/text.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { listSignalEvents } from '../routes.ts'

const HEADER = ['START', 'LASTED', 'LOWEST', 'HIGHEST', 'GREATEST RATE', 'VOLTAGE', 'EPOCH']

export function registerEvents(signal: Command, io: Io): void {
  routeVerb(signal, io, listSignalEvents, {
    name: 'events',
    description: 'list the signed events of a signal, each with the epoch that proves it',
    examples: ['kairos signal events mains'],
    flags: { limit: { short: '-n' } },
    isTable: true,
    text: (listed, width) => [formatEvents(listed, width).trimEnd(), ...listNotes(listed)].join('\n'),
    cut: ({ hasMore }) => (hasMore ? 'There are earlier events; raise --limit.' : undefined),
  })
}

function formatEvents(
  { name, events, feedsChain, isSigning }: DocumentOf<typeof listSignalEvents>,
  width?: number,
): string {
  if (events.length === 0) {
    if (!feedsChain) return `Epochs sign no events of ${name}, because it was not added with --chain.`
    if (isSigning) return `This node knows no signed event of ${name}.`
    return 'Epochs sign no events yet. That needs two sites and the policy events=on; `kairos doctor` says what is missing.'
  }
  const format = (value: number | undefined, unit: string): string =>
    value === undefined ? '-' : `${value.toFixed(3)} ${unit}`
  const rows = events.map(
    ({ start, end, lowestHz, highestHz, greatestRateHzPerS, voltageLost, untracked, height, isPruned }) => [
      start,
      end === undefined ? 'no end signed' : humanDuration(Math.max(0.1, (Date.parse(end) - Date.parse(start)) / 1000)),
      untracked ? 'unknown' : format(lowestHz, 'Hz'),
      untracked ? 'unknown' : format(highestHz, 'Hz'),
      format(greatestRateHzPerS, 'Hz/s'),
      voltageLost === undefined ? '-' : 'lost',
      isPruned ? `${height} (pruned)` : String(height),
    ],
  )
  return narrowTable(HEADER, rows, width, { drop: ['LASTED', 'GREATEST RATE'] })
}

function listNotes({ events, completeSince: since }: DocumentOf<typeof listSignalEvents>): string[] {
  return [
    events.some(({ untracked }) => untracked) && 'unknown: the frequency left the band of --rhythm',
    events.some(({ isPruned }) => isPruned) &&
      'pruned: this node no longer keeps that epoch; an export needs a pin of it, or a node that keeps more',
    since &&
      `Events before epoch ${since.height} (${since.time}) may be missing; ask a node that has followed the chain for longer.`,
  ].filter((note) => typeof note === 'string')
}
