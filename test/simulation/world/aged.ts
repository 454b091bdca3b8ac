/** The changes that make the program reach the limits of an old mesh within a short run. */

export type Edit = readonly [file: string, from: RegExp, to: string]

export const limit = (file: string, name: string, value: number): Edit => [
  file,
  new RegExp(`(?<=\\b${name}( =|:) )[\\d_]+`),
  String(value),
]

/** The limits that a mesh reaches by age. Many decide agreed results, so the product has no setting for them. */
export const SCALED: Edit[] = [
  limit('consensus/chain/limits.ts', 'MAX_REVOKED', 6),
  limit('consensus/cell-state/limits.ts', 'MAX_GRANTS', 1),
  limit('consensus/cell-state/limits.ts', 'MAX_SESSIONS', 8),
  limit('consensus/kv/limits.ts', 'MAX_HISTORY_REVISIONS', 8),
  limit('consensus/raft/ports.ts', 'snapshotEvery', 32),
  limit('consensus/raft/ports.ts', 'keepEntries', 8),
  limit('node/files/pins/marks/name-readers.ts', 'MAX_LISTED', 3),
  limit('node/mesh/chain/chain.ts', 'STATE_EVERY', 16),
  limit('node/mesh/chain/epochs/landmarks.ts', 'MAX_LANDMARKS', 16),
  limit('node/mesh/chain/service.ts', 'validator', 8),
  limit('node/mesh/time/unconfirmed-spans.ts', 'MAX_SPANS', 2),
  limit('node/extras/ops/watch/routes.ts', 'MAX_HISTORY', 4),
  limit('node/extras/state/registers/limits.ts', 'MAX_KEYS', 8),
  limit('node/extras/state/registers/limits.ts', 'MAX_SPACES_FROM_CELL', 3),
  limit('node/extras/state/schemas/commands.ts', 'MAX_VERSIONS', 3),
  limit('node/extras/state/tokens/commands.ts', 'MAX_TOKENS', 8),
]
