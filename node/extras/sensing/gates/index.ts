// What other features may import from this one.
export { Gate } from './gate.ts'
export { gateSignal } from './schema.ts'
