// What other features may import from this one.
export { ipfs } from './feature.ts'
