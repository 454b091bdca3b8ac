// The stored form of a folder.
export {
  MAX_LISTS,
  countListsBefore,
  hasGuest,
  openAsNode,
  openWithKey,
  roleOf,
  signingKeyOf,
  writeAccess,
  type Access,
  type Keyring,
  type Member,
} from './access.ts'
export { formatIdentity, identityOf } from '../../../../base/age/age-keys.ts'
export { cutFile, hashFile, STREAMED_FROM_BYTES, writePiecesTo, type FileTarget, type LargeFile } from './files.ts'
export { bindingOf, markAgain, markOf, peerIdOfKey } from './further-keys.ts'
export { GUEST_FORMAT } from './guest-keys.ts'
export { proveKey, provenKeys, type KeyProof } from './key-proof.ts'
export { findKeys } from '../../../../base/age/key-text.ts'
export { linkIdOf, linkRootCodec, openLabel, sealLabel, writeLink } from './link.ts'
export type { Entry, FileEntry, Piece } from './listing.ts'
export { readPieces, writePieces, type CutContent, type SimilarFile } from './pieces.ts'
export { hashed } from './sealed.ts'
export { digitsOf, MAX_LINKS, Tree, type ListedChanges, type PartCids, type TreeChange } from './tree.ts'
export { leavesOf, type Blocks, type Get, type Put } from './unixfs.ts'
export { checkSuccessor, continuesAccess, newestFirst, readVersion, writeVersion, type Version } from './version.ts'
