// What other features may import from this one.
export { addPredict } from './cli-predict.ts'
export { Peers } from './peers.ts'
export { Slices } from './slices.ts'
