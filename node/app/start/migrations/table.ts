// Every conversion of an old local format (docs/internals/adding-a-feature.md, "Migrations").
import type { Migration } from '../../../base/storage/migrate.ts'

/** Stores record these numbers, so add a migration at the end, and never change a number. */
export const MIGRATIONS: readonly Migration[] = [
  { number: 1, store: 'cell state', load: () => import('./001-cell-state-as-tree.ts') },
  { number: 2, store: 'node', load: () => import('./002-position-of-pin-index.ts') },
  { number: 3, store: 'node', load: () => import('./003-size-of-reports.ts') },
]
