import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import type { Io } from '../../../base/cli/io.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { humanDuration, printable } from '../../../base/cli/text.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { listSignalEvents } from '../routes.ts'

const HEADER = ['START', 'LASTED', 'LOWEST', 'HIGHEST', 'GREATEST RATE', 'VOLTAGE', 'EPOCH']
const DROPPED = ['LASTED', 'GREATEST RATE']

type Listed = DocumentOf<typeof listSignalEvents>

export function registerEvents(signal: Command, io: Io): void {
  routeVerb(signal, io, listSignalEvents, {
    description:
      'list the events of a signal that the mesh or single sites have signed, each with the epoch that proves it',
    examples: ['kairos signal events mains'],
    flags: { limit: { short: '-n' } },
    isTable: true,
    text: (listed, width) =>
      [formatEvents(listed, width).trimEnd(), ...formatSiteEvents(listed, width), ...listNotes(listed)].join('\n'),
    cut: ({ hasMore }) => (hasMore ? 'There are earlier events; raise --limit.' : undefined),
  })
}

function formatEvents({ name, events, siteEvents, feedsChain, isSigning }: Listed, width?: number): string {
  if (events.length > 0) return narrowTable(HEADER, events.map(listColumns), width, { drop: DROPPED })
  if (siteEvents.length > 0) return `The mesh has agreed on no event of ${name}.`
  if (!feedsChain) return `Epochs sign no events of ${name}, because it was not added with --chain.`
  if (isSigning) return `This node knows no signed event of ${name}.`
  return `Epochs sign no events yet. That needs two sites that are compared with each other; ${kairos('doctor')} says what is missing.`
}

function formatSiteEvents({ siteEvents }: Listed, width?: number): string[] {
  if (siteEvents.length === 0) return []
  const rows = siteEvents.map((event) => [event.name ?? `in cell ${event.cell}`, ...listColumns(event)])
  const { height, name } = siteEvents[0]!
  return [
    '\nEvents of single sites. Each is only that site’s word:',
    narrowTable(['SITE', ...HEADER], rows, width, { ids: ['SITE'], drop: DROPPED }).trimEnd(),
    `To prove one: ${kairos(`epoch export ${height}${name === undefined ? '' : ` --report ${printable(name)}`} -o event.proof`, '')}`,
  ]
}

function listColumns(event: Listed['events'][number]): string[] {
  const { start, end, lowestHz, highestHz, greatestRateHzPerS, voltageLost, untracked, height, isPruned } = event
  const format = (value: number | undefined, unit: string): string =>
    value === undefined ? '-' : `${value.toFixed(3)} ${unit}`
  return [
    start,
    end === undefined ? 'no end signed' : humanDuration(Math.max(0.1, (Date.parse(end) - Date.parse(start)) / 1000)),
    untracked ? 'unknown' : format(lowestHz, 'Hz'),
    untracked ? 'unknown' : format(highestHz, 'Hz'),
    format(greatestRateHzPerS, 'Hz/s'),
    voltageLost === undefined ? '-' : 'lost',
    isPruned ? `${height} (pruned)` : String(height),
  ]
}

function listNotes({ events: agreed, siteEvents, lacksSiteEvents, completeSince: since }: Listed): string[] {
  const events = [...agreed, ...siteEvents]
  return [
    lacksSiteEvents &&
      'This node gets large epochs without their reports; ask a full node for the events of single sites.',
    events.some(({ untracked }) => untracked) && 'unknown: the frequency left the band of --rhythm',
    events.some(({ isPruned }) => isPruned) &&
      'pruned: this node no longer keeps that epoch; an export needs a pin of it, or a node that keeps more',
    since &&
      `Events before epoch ${since.height} (${since.time}) may be missing; ask a node that has followed the chain for longer.`,
  ].filter((note) => typeof note === 'string')
}
