// What other features may import from this one.
export { agreedNames, nameSet } from './commands.ts'
export { names } from './feature.ts'
export { sharedNameOf } from './keepers.ts'
export { addressOf, keyIn } from './ipns/address.ts'
export { ipnsRecords, recordKey } from './ipns/record.ts'
export type { IpnsNames } from './ipns/lookup.ts'
export {
  followName,
  getName,
  listNames,
  publishName,
  removeName,
  setName,
  showNameHistory,
  unfollowName,
} from './routes.ts'
export { authorizeNames, demandNameIn } from './named-paths.ts'
