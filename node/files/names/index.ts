// What other features may import from this one.
export { nameSet } from './commands.ts'
export { namesIn, versionsOf, newestOf, isSetName, nameIn } from './model.ts'
export { names } from './feature.ts'
export { isKeptForName, isOfSetName, sharedNameOf } from './keepers.ts'
export { addressOf, keyIn } from './ipns/address.ts'
export { ipnsRecords, recordKey } from './ipns/record.ts'
export type { IpnsNames } from './ipns/lookup.ts'
export {
  followName,
  getName,
  keepVersions,
  listNames,
  renameName,
  revertName,
  publishName,
  removeName,
  setName,
  showNameHistory,
  unfollowName,
} from './routes.ts'
export { authorizeNames, demandNameIn } from './named-paths.ts'
