// What other features may import from this one.
export { clientCertificateOf } from './admit.ts'
export { authorities, AUTHORITY } from './commands.ts'
export { tokens } from './feature.ts'
export type { Tokens } from './types.ts'
export type { PolicyGates } from './gated.ts'
