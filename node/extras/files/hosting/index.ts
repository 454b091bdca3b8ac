// What other features may import from this one.
export { copySet } from './commands.ts'
export { hosting } from './feature.ts'
export { foldersWithKey, hostClaimOf, hostedFolders } from './tenant-edit.ts'
export { outlineIn } from './outline.ts'
export type { KeptHead } from './peer-routes.ts'
