import type { Loss } from '../../base/host/departure.ts'
import { defineFeature, type Feature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'
import type { PeerId } from '@libp2p/interface'
import type { Part } from './past/parts.ts'
import type { KeptRemark } from './remarks/format.ts'
import type { MemoryDocument, WitnessRow } from './schemas.ts'

export type SoughtSnapshot = { cid: string } | { writer: string; time: number; index: number }
/** With `isInJournal`, the text of the memory stands in its entry, for the sake of an earlier release. */
export type FoundSnapshot = { writer: string; time: number; index: number; isInJournal: boolean }

export interface Journals {
  findSnapshot(sought: SoughtSnapshot, signal: AbortSignal): Promise<FoundSnapshot | undefined>
  /** Yields the texts of memories that this node has. */
  listRemarks(): AsyncIterable<KeptRemark>
  /** Whether this node has the text of a memory. */
  hasRemark(key: string): boolean
  isForgotten(key: string): boolean
  keepRemarks(remarks: readonly KeptRemark[]): Promise<void>
  /** Resolves when memories that the cell has forgotten are erased here, and at their writers that can be reached. */
  erase(keys: readonly string[]): Promise<void>
  /** Lists the journals of other nodes that this node follows. */
  listFollowed(): WitnessRow[]
  /** Lists the snapshots that a node took between two times, in Unix ms. */
  findSnapshots(asked: { peer: string; from: number; to: number }, signal: AbortSignal): Promise<MemoryDocument[]>
  /** Cuts all journals on this node into stretches. */
  listParts(): Promise<Part[]>
  /** Stores the entries of these parts that this node lacks. */
  adopt(parts: Part[]): Promise<void>
  /** Copies what another full node has and this one lacks. */
  takeFrom(peer: PeerId): Promise<void>
  /** Saves the journals of a node that goes, which may be this one. */
  save(peerId: string, signal: AbortSignal): Promise<Loss[]>
  /** Returns when this node turns sealing on, in Unix ms. Only the founder of a new cell does so. */
  findSealingStart(): number | undefined
  prepareBackup(seals: boolean, signal: AbortSignal): Promise<void>
}

/** A node's ordered, tamper-evident log of what happened. */
export const journal: Feature<Journals> = defineFeature<Journals>({
  name: 'journal',
  rooms: ['journal'],
  helpTopic: 'Journal',
  verbs: {
    journal: () => import('./cli/cli-journal.ts'),
  },
  subcommands: { coherence: () => import('./cli/cli-history.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  routePaths: ['/api/v1/journal', '/tlog', '/api/v1/witness$', '/api/v1/witness/status'],
  peerRoutes: () => import('./peer-routes.ts'),
  commands: () => import('./remarks/commands.ts'),
  config: () => import('./config.ts'),
  queries: QUERIES,
  departure: {
    mayHold: { what: 'memory that no other node has copied', roles: ['full'] },
    takeOver: async (node, peerId, { signal, isRunning }) => (isRunning ? node.use(journal).save(peerId, signal) : []),
  },
  service: () => import('./service.ts'),
  limits: {
    actions: { 'journal.read': { isAlsoLocal: true } },
  },
})
