// The stored form of a folder.
export {
  openAsNode,
  openKeyring,
  roleOf,
  signingKeyOf,
  writeAccess,
  type Access,
  type Keyring,
  type Member,
} from './access.ts'
export { formatIdentity, identityOf, parseIdentities } from './age-keys.ts'
export type { FileEntry, Piece } from './listing.ts'
export { readPieces, writePieces } from './pieces.ts'
export { Tree, type TreeChange } from './tree.ts'
export type { Blocks, Get, Put } from './unixfs.ts'
export {
  checkSuccessor,
  continuesAccess,
  newestFirst,
  readVersion,
  sumOf,
  writeVersion,
  type Version,
} from './version.ts'
