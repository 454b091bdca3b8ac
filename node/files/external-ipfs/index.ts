// What other features may import from this one.
export { ipfs } from './feature.ts'
export { fetchers } from './commands.ts'
export { dialOnlyPublic, SYSTEM_WIRES, type Wires } from './public-dialer.ts'
