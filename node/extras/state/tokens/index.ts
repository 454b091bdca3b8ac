// What other features may import from this one.
export { clientCertificateOf } from './admit.ts'
export { authorities, AUTHORITY, tokenRevoke } from './commands.ts'
export { tokens } from './feature.ts'
export { agreedPolicy } from './policy.ts'
export { listLostRevocations } from './token-status.ts'
export type { Tokens } from './types.ts'
export type { PolicyGates } from './gated.ts'
