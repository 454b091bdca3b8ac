import { DOMAIN, type MeshState } from '../../../../consensus/chain/index.ts'
import { reportersAfter } from '../../../../consensus/chain/reports.ts'
import { Summariser } from '../../../../consensus/chain/summaries/summariser.ts'
import { cellMessageCodec, type CellMessage } from '../../../../consensus/chain/summaries/summary-messages.ts'
import { isCertified, type SignedSummary } from '../../../../consensus/chain/summaries/summary.ts'
import { CellRoster } from '../../../../node/sensing/coherence/summaries/roster.ts'
import { token, verifierOf, type Cell, type CrowdWorld, type Peer } from './world.ts'

/** What a full node of the crowd does with the messages of its cell. */
export interface Member {
  readonly peer: Peer
  /** Whether this member can give sites their proofs for the summary with this root. */
  readonly proves?: (root: Uint8Array) => boolean
  enter(state: MeshState): void
  report(envelope: Uint8Array): void
  receive(from: Peer, message: CellMessage): void
  summary(summary: SignedSummary, envelope: Uint8Array): void
}

export interface MemberInit {
  readonly world: CrowdWorld
  readonly cell: Cell
  readonly peer: Peer
  /** Sends a message to the other members of the cell. */
  readonly tell: (bytes: Uint8Array) => void
  /** Sends a summary to all full nodes, or to those that the filter accepts. */
  readonly publish: (envelope: Uint8Array, filter?: () => boolean) => void
}

/** Runs the product's summariser and roster. */
export function honestMember({ world, cell, peer, tell, publish }: MemberInit): Member {
  const { time } = world
  const listed = cell.sites.map(({ peerId }) => peerId)
  const roster = new CellRoster({ listed: () => listed, members: () => [], isOfCell: () => true, now: () => time.now })
  let state = world.genesis
  const summariser = new Summariser({
    cell: cell.name,
    self: peer.key,
    clock: { now: () => time.now, after: (ms, run) => time.after(ms, run) },
    state: () => state,
    roster: () => roster.roster,
    // A member that has hung still looks connected, which is the slower case.
    isConnected: () => true,
    sign: async (body) => token(peer.key, DOMAIN.summary, body),
    verify: verifierOf(peer),
    open: (envelope) => world.openReport(peer, envelope),
    tell: (message) => tell(cellMessageCodec.encode(message)),
    publish,
  })
  return {
    peer,
    proves: (root) => summariser.reportsOf(root) !== undefined,
    enter(next) {
      if (next.height > state.height) state = next
      summariser.look()
    },
    report(envelope) {
      const report = world.openReport(peer, envelope)
      if (report !== undefined) summariser.report(report)
    },
    receive: (from, message) => summariser.receive(from.key, message),
    summary(summary, envelope) {
      if (summary.cell === cell.name && isCertified(summary, reportersAfter(state)))
        summariser.certified(summary, envelope)
    },
  }
}
