import { DOMAIN, type EpochHeader, type Policy, type SiteValue } from '../../../../consensus/chain/index.ts'
import { siteValueOf } from '../../../../consensus/chain/reference.ts'
import { rosterOf } from '../../../../consensus/chain/site-reports.ts'
import {
  compareSiteReports,
  sealSummary,
  summarise,
  summaryCodec,
} from '../../../../consensus/chain/summaries/summary.ts'
import { siteReport } from '../../../../node/mesh/chain/epochs/epoch-ports.ts'
import { encodeReport, envelopeCodec } from '../../../../protocols/phase/codec.ts'
import { reportIn, roundedOmega } from '../../../../protocols/phase/index.ts'
import { reportBy, withT } from '../../protocols/phase/reports.ts'
import { TestChain } from '../light/record.ts'
import { CREATED, keysOf, type TestNode } from './mesh.ts'

export const ONE = 2 ** 30
export const MAINS = roundedOmega(2 * Math.PI * 50)

export type Said = SiteValue & { omega?: number }

/** A site that is compared with the mesh, so many millihertz from 50 Hz. */
export function compared(t: number, millihertz?: number, toMs = CREATED): Said {
  const frequency = { offsetPpb: Math.round(millihertz! * 20_000), toMs, spanMs: 20_000 }
  return {
    t: [Math.round(t * 2 ** 14) * 2 ** 16, 0],
    reference: 'mesh',
    ...(millihertz !== undefined && { frequency }),
  }
}

/** A mesh whose sites report under either reference, with summaries in version 3 and without them in version 2. */
export class ComparedMesh extends TestChain {
  /** The sites of each cell; by default its nodes. */
  readonly sites = new Map(this.cells)

  setPolicy(policy: Partial<Policy>): this {
    this.carry({ type: 'policy-set', policy })
    this.advanceTo(this.state.height + 2)
    return this
  }

  override advance(step = {}) {
    return super.advance({ holds: () => [], ...step })
  }

  signed(site: TestNode, { omega = MAINS, ...value }: Said): Uint8Array {
    const { t, ...beside } = siteValueOf(value)
    const stamp = { mesh: this.mesh, epoch: this.state.height + 1, time: CREATED, omega }
    const body = encodeReport(reportBy({ publicKey: { raw: site.key } }, { ...stamp, ...withT(t), ...beside }))
    return envelopeCodec.encode({ b: body, s: site.sign('kairos/phase/1', body) })
  }

  /** What the validators hold when the sites say this, in the order of the cells. */
  envelopes(said: readonly (Said | undefined)[]): Uint8Array[] {
    let at = 0
    return [...this.sites].flatMap(([cell, sites]) => {
      const reports = sites.flatMap((site) => (said[at++] === undefined ? [] : this.signed(site, said[at - 1]!)))
      if (reports.length === 0 || !this.state.policy.summaries) return reports.map((bytes) => this.know(bytes))
      const opened = reports.map((bytes) => siteReport(reportIn(bytes), bytes)!).sort(compareSiteReports)
      const of = { mesh: this.mesh, cell, roster: rosterOf(keysOf(sites)) }
      const body = summaryCodec.encode(summarise(of, opened, this.state.policy))
      const signatures = this.cell(cell).map((node) => [node.key, node.sign(DOMAIN.summary, body)] as const)
      return this.know(sealSummary(body, signatures))
    })
  }

  /** @returns the header of the epoch that carries these reports */
  hearing(...said: (Said | undefined)[]): EpochHeader {
    const envelopes = this.envelopes(said)
    this.advance({ holds: () => envelopes })
    return this.advance().header
  }
}
