// What other features may import from this one.
export { Peers } from './peers.ts'
export { Slices } from './slices.ts'
