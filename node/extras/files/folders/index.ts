// What other features may import from this one.
export type { FolderContents } from './device/contents.ts'
export { folders } from './feature.ts'
export { folderHome } from './home/feature.ts'
export { exchangeOwner, listFolderOwners, ownersOfFolders } from './home/records.ts'
export { checkKeyPlace, readKey } from './device/key-file.ts'
export { formatIdentity, identityOf, parseIdentities, type Identity } from '../../../base/age/age-keys.ts'
export { decrypt, encrypt } from '../../../base/age/age.ts'
