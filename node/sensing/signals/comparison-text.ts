import { narrowTable } from '../../base/cli/narrow.ts'
import { humanDuration, printable, someOf } from '../../base/cli/text.ts'
import { explainUnknown } from '../phase/index.ts'
import { lockStatusText, type LockStatus } from '../coherence/index.ts'
import { rhythmText } from '../../base/cli/rhythm-text.ts'
import type { SignalComparison, SignalSite } from './routes.ts'
import { formatDisturbance, frequencyText, gapText, lagText, togetherText } from './text.ts'

/** 0.01 %, which is 5 mHz on mains of 50 Hz. */
const SAME_FREQUENCY = 1e-4

export function shapeText({ rhythmHz }: { rhythmHz: number | null }): string {
  return rhythmHz === null ? 'level' : rhythmText(rhythmHz)
}

/** A site that feeds the chain has one lock, which is that of its T_sync. Its pair with the reference is only a number. */
function stateText(site: SignalSite, { chainReference }: SignalComparison): string {
  if (site.state === 'different') return `not compared: ${shapeText(site)}, slots of ${site.slotS} s`
  if (site.chain === undefined) return site.locked ? 'locked' : site.state
  if (site.chain.state !== 'collapsed') return site.state
  return chainReference === 'mesh' ? 'locked' : 'locked to the oscillator'
}

/** A line shows one frequency, so sites on different grids must not share it. */
function canShareLine(a: LockStatus, b: LockStatus): boolean {
  if (a.state !== b.state) return false
  const [first, second] = [a.frequencyHz ?? 0, b.frequencyHz ?? 0]
  return a.state !== 'off-rhythm' || Math.abs(first - second) <= SAME_FREQUENCY * Math.abs(first)
}

/** One line for each status that the sites have in the chain. */
function chainText({ sites, chainReference }: SignalComparison): string {
  const groups: SignalSite[][] = []
  for (const site of sites.filter(({ chain }) => chain !== undefined)) {
    const group = groups.find(([first]) => canShareLine(first!.chain!, site.chain!))
    if (group === undefined) groups.push([site])
    else group.push(site)
  }
  const lines = groups.map((group) => {
    const slowest = group.reduce((a, b) => ((b.chain!.leftS ?? 0) > (a.chain!.leftS ?? 0) ? b : a))
    return `chain: ${lockStatusText(slowest.chain!, chainReference)} (${printable(someOf(group.map(({ name }) => name)))})\n`
  })
  return lines.join('')
}

function spanText({ name, frequency }: SignalSite): string {
  const [from, to] = [frequency!.fromMs, frequency!.toMs].map((ms) => new Date(ms).toISOString().replace('.000', ''))
  return `frequency: the mean over the last 20 slots, at ${printable(name)} from ${from} to ${to}\n`
}

function formatUnknown({ sites }: SignalComparison): string {
  const lines = [...Map.groupBy(sites, ({ frequencyUnknown }) => frequencyUnknown)].map(([reason, some]) =>
    reason === undefined || reason === 'warming'
      ? ''
      : `frequency: ${explainUnknown(reason)} (${printable(someOf(some.map(({ name }) => name)))})\n`,
  )
  return lines.join('')
}

function formatQuickAndDeep({ quickEmissary: quick, deepMaster: deep }: SignalComparison): string {
  const last = quick?.last
    ? `${formatDisturbance(quick.last)} at ${new Date(quick.last.timeMs).toISOString()}`
    : 'no disturbance so far'
  const lines = [
    quick && `quick Emissary: T ${quick.value?.toFixed(3) ?? 'unknown'}; ${last}\n`,
    deep &&
      `deep Master: T ${deep.value.toFixed(3)} over ${humanDuration(deep.spanS)}, locked for ${(100 * deep.lockedShare).toFixed(1)} % of it\n`,
  ]
  return lines.join('')
}

export function comparisonText(signal: SignalComparison, width: number | undefined): string {
  const { kind, reference, sites, input } = signal
  const isRhythm = kind === 'rhythm'
  const measured = sites.find(({ frequency }) => frequency)
  const rows = sites.map((site, at) => [
    site.name,
    ...(isRhythm ? [at === 0 ? 'reference' : lagText(site)] : []),
    site.inStep?.toFixed(3) ?? '-',
    ...(measured ? [site.frequency ? frequencyText(site.frequency.hz) : '-'] : []),
    site.value === null ? '-' : String(Number(site.value.toPrecision(6))),
    `${site.isOscillator ? 'oscillator, ' : ''}${stateText(site, signal)}`,
  ])
  const name = printable(reference)
  const middle = isRhythm
    ? [`BEHIND ${name}`, 'IN STEP', ...(measured ? ['FREQUENCY'] : []), 'AMPLITUDE']
    : [`IN STEP WITH ${name}`, 'MEAN']
  const table = narrowTable(['SITE', ...middle, 'STATE'], rows, width, { drop: ['AMPLITUDE'] })
  const together = signal.isLimited
    ? 'unknown here, because this node lacks the right signal.read; ask a full node'
    : togetherText(signal)
  const head = `together: ${together}\n${table}${measured ? spanText(measured) : ''}${formatUnknown(signal)}${chainText(signal)}${formatQuickAndDeep(signal)}`
  if (input === null) return head
  const { source, times, readings, dropped, bad, skipped = 0, retained = 0, reads, gaps = [], problem } = input
  const others =
    (skipped === 0 ? '' : `; ${skipped} messages without the field`) +
    (retained === 0 ? '' : `; ${retained} retained messages ignored`)
  const counts = `input: ${source}, times: ${times}; ${readings} readings, ${dropped} dropped, ${bad} bad${others}`
  const lines = [
    ...(reads === undefined ? [] : [`reads: ${reads}`]),
    ...gaps.map((gap) => `gap: ${gapText(gap)}`),
    counts,
  ]
  return `${head}${lines.map((line) => printable(line)).join('\n')}\n${problem === null ? '' : printable(`problem: ${problem}`)}`
}
