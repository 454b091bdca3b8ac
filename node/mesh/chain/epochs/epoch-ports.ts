import type { Agree, EpochPorts, OpenedReport } from '../../../../consensus/chain/index.ts'
import { siteValueOf } from '../../../../consensus/chain/reference.ts'
import { asReport, isSummary, openSummary, type SiteReport } from '../../../../consensus/chain/summaries/summary.ts'
import { isMeanOfHalves, isReport, readReport, type PhaseReport } from '../../../../protocols/phase/index.ts'
import { isStrictKey, verify } from '../../../../protocols/shared/signature.ts'
import { agreement, weightedSum } from '../../../../wasm/index.ts'

/**
 * The functions that check and build epochs. They must give bit-identical results on every node.
 *
 * @param mesh - CID bytes of the genesis
 */
export function createEpochPorts(mesh: Uint8Array): EpochPorts {
  return {
    verify,
    isKey: isStrictKey,
    agree,
    openReport(envelope) {
      if (isSummary(envelope)) {
        const summary = openSummary(mesh, envelope, verify)
        return summary && asReport(summary)
      }
      const report = readReport(envelope, mesh)
      return isReport(report) ? countedReport(report) : undefined
    },
  }
}

/** @returns undefined for a report that has no T to count */
export function countedReport(report: PhaseReport): OpenedReport | undefined {
  const { author, epoch, sync, omega, periodMs } = report
  return isMeanOfHalves(report)
    ? { ...siteValueOf({ ...report, t: sync }), author, epoch, periodMs, ...(omega !== undefined && { omega }) }
    : undefined
}

/** @returns undefined for a report that no summary may contain. A light node counts with its Emissary's T. */
export function siteReport(report: PhaseReport, bytes: Uint8Array): SiteReport | undefined {
  const { author, epoch, time, sync: t, emissary, omega, nEffMilli, periodMs, collapsed } = report
  const isLight = report.master === null
  const isValid = isLight ? t[0] === emissary[0] && t[1] === emissary[1] : isMeanOfHalves(report)
  if (!isValid || omega === undefined) return undefined
  const value = siteValueOf({ ...report, t })
  return { ...value, bytes, author, epoch, time, omega, nEffMilli, periodMs, isCollapsed: collapsed.sync, isLight }
}

/** Aggregates an epoch's reports with the same kernels as the live value (docs/internals/coherence.md P7, P8, P11). */
export const agree: Agree = (reports, threshold, totalWeight) => {
  const columns = columnsOf(reports)
  const { median, agreeingWeight } = agreement(columns, threshold, new Int32Array(reports.length))
  const reporting = reports.reduce((sum, { weight }) => sum + weight, 0)
  // Weight that did not report counts as zero, so that nobody can raise T_global by silencing others.
  const t = weightedSum(columnsOf([...reports, { weight: totalWeight - reporting, re: 0, im: 0 }]))
  return {
    t: [t.re, t.im],
    median: [median.re, median.im],
    agreeingWeight,
    collapsed: totalWeight > 0 && 3 * agreeingWeight >= 2 * totalWeight,
  }
}

type Weighted = Parameters<Agree>[0]

function columnsOf(reports: Weighted) {
  const counted = reports.filter(({ weight }) => weight > 0)
  return {
    weights: Float64Array.from(counted, ({ weight }) => weight),
    re: Int32Array.from(counted, ({ re }) => re),
    im: Int32Array.from(counted, ({ im }) => im),
  }
}
