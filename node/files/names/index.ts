// What other features may import from this one.
export { names } from './feature.ts'
export { addressOf, keyIn } from './ipns/address.ts'
export { publications, secrets } from './ipns/commands.ts'
export type { IpnsNames } from './ipns/lookup.ts'
export { followName, getName, publishName, removeName, setName, showNameHistory, unfollowName } from './routes.ts'
export { exportedNames, NameImport } from './state-file.ts'
export { sealFor, unsealFor } from '../../mesh/cell/secret-box.ts'
