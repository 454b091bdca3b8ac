import { convertToHertz } from '../../../../consensus/chain/events.ts'
import { hasSensors, readTGlobal } from '../../../../consensus/chain/headline.ts'
import { MAX_OMEGA } from '../../../../consensus/chain/limits.ts'
import { dissentersAmong, hertzOf, nominalHzOf, type WeighedSite } from '../../../../consensus/chain/reference.ts'
import type { AgreedEvent, EpochHeader, Policy, SiteValue } from '../../../../consensus/chain/types.ts'
import type { PhaseReport } from '../../../../protocols/phase/index.ts'
import { Q30_ONE } from '../../../../wasm/index.ts'
import type { Naming } from '../documents.ts'
import type { Dissenter, EpochRow, SignedEvent, TGlobal, Verdict } from '../schemas.ts'
import { describeClocks } from './lock-rows.ts'

type Names = Pick<Naming, 'named' | 'cellOf' | 'certifiedCell'>

const iso = (ms: number): string => new Date(ms).toISOString()

export function describeEvent({
  startMs,
  endMs,
  voltageLostMs,
  untrackedMs,
  ...frequencies
}: AgreedEvent): SignedEvent {
  return {
    start: iso(startMs),
    ...(endMs !== undefined && { end: iso(endMs) }),
    ...frequencies,
    ...(voltageLostMs !== undefined && { voltageLost: iso(voltageLostMs) }),
    ...(untrackedMs !== undefined && { untracked: iso(untrackedMs) }),
  }
}

/** An epoch does not name its signal. */
export function describeTGlobal(header: EpochHeader | undefined, signal: string | null = null): TGlobal | null {
  const signed = header && readTGlobal(header)
  return signed ? { ...signed, signal: signed.source === 'sensors' ? signal : null, epoch: header.height } : null
}

/** The values of an epoch's sensors, which are null if it has none. */
export function describeSensors(header: EpochHeader): Pick<EpochRow, 't' | 'magnitudeSquared' | 'collapsed'> {
  if (!hasSensors(header)) return { t: null, magnitudeSquared: null, collapsed: null }
  const [re, im] = [header.t[0] / Q30_ONE, header.t[1] / Q30_ONE]
  return { t: [re, im], magnitudeSquared: re * re + im * im, collapsed: header.decision.collapsed }
}

/** What a header says beside T. */
export function verdictRow(header: EpochHeader, naming: Names): Verdict {
  const { reference, frequency, dissent, event, split, clocks } = header
  return {
    tGlobal: describeTGlobal(header),
    reference: reference?.used ?? 'oscillator',
    ...(frequency && {
      frequency: {
        hz: frequency.hz,
        nominalHz: frequency.nominalHz,
        from: iso(frequency.fromMs),
        to: iso(frequency.toMs),
      },
    }),
    ...(dissent && { dissent: { ...dissent, named: dissent.named.flatMap((one) => dissenterRow(one, naming)) } }),
    ...(event && { event: describeEvent(event) }),
    ...(clocks && { clocks: describeClocks(clocks, naming) }),
    ...(split && {
      split: split.map((group) => ({
        ...group,
        named: group.named.flatMap(({ key, cell }) =>
          isOfCell(key, cell, naming) ? { ...naming.named(key), cell } : [],
        ),
      })),
    }),
  }
}

/** The header has room for twelve names. The reports have the others, and each dissenter's own frequency. */
export function dissentIn(
  header: EpochHeader,
  counted: readonly WeighedSite[],
  policy: Policy,
  naming: Names,
): Pick<Verdict, 'dissent'> {
  if (header.dissent === undefined) return {}
  const named = dissentersAmong(counted, policy, header.frequency).flatMap((site) =>
    site.author === undefined
      ? []
      : dissenterRow({ ...site, key: site.author }, naming).map((row) => ({ ...row, ...ownFrequency(site) })),
  )
  return { dissent: { ...header.dissent, named } }
}

function dissenterRow(
  { key, cell, isIsland }: { key: Uint8Array; cell: string; isIsland: boolean },
  naming: Names,
): Dissenter[] {
  return isOfCell(key, cell, naming) ? [{ ...naming.named(key), cell, isIsland }] : []
}

/** A cell can write any key into its summary, so a node that is known to belong to another cell is not shown. */
export function isOfCell(key: Uint8Array, cell: string, { cellOf, certifiedCell }: Names): boolean {
  return [cell, ''].includes(certifiedCell?.(key) ?? cellOf(key))
}

/** What the row of a report shows beside its T. */
export function valueRow(value: Omit<SiteValue, 't'> & { omega?: number | undefined }) {
  const { reference, isWarming, frequency, slip, event, omega = 0 } = value
  return {
    ...(reference && { reference }),
    ...(isWarming && { isWarming }),
    ...ownFrequency(value),
    ...(frequency && { frequencySpan: { from: iso(frequency.toMs - frequency.spanMs), to: iso(frequency.toMs) } }),
    ...(slip && { slip }),
    // A report may name any ω, and JSON cannot hold an infinite frequency.
    ...(event && omega <= MAX_OMEGA && { event: describeEvent(convertToHertz(event, nominalHzOf(omega))) }),
  }
}

/** The same for a report that is at hand whole, with all else that its author has signed. */
export function describeReport(report: PhaseReport) {
  const { epoch, seq, time: timeMs, periodMs, emissary, master, nEffMilli, collapsed, alignment, heads } = report
  const toComplex = ([re, im]: readonly [number, number]): [number, number] => [re / Q30_ONE, im / Q30_ONE]
  const signed = {
    epoch,
    seq,
    timeMs,
    periodMs,
    emissary: toComplex(emissary),
    master: master && toComplex(master),
    nEff: nEffMilli / 1000,
    collapsed,
    alignment: alignment && { magnitude: alignment.magnitude / Q30_ONE, argument: alignment.argument / 1e6 },
    heads: heads.map((head) => head.toHex()),
  }
  return { ...valueRow(report), signed }
}

function ownFrequency({ frequency, omega = 0 }: Pick<WeighedSite, 'frequency' | 'omega'>): { frequencyHz?: number } {
  return frequency === undefined ? {} : { frequencyHz: hertzOf(frequency.offsetPpb, nominalHzOf(omega)) }
}
