// What other features may import from this one.
export { cellName, cidOf, id, isDistinct, shortName } from './formats.ts'
export { Peers } from './peers.ts'
export { Slices } from './slices.ts'
