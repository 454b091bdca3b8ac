// What other features may import from this one.
export type { FolderContents } from './device/contents.ts'
export { folders } from './feature.ts'
export { folderHome } from './home/feature.ts'
export { ownersOfFolders } from './home/records.ts'
