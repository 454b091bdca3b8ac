// What other features may import from this one.
export { stable } from './feature.ts'
export { hasStopLease } from './lease.ts'
export { askPeer } from './node-source.ts'
