// What other features may import from this one.
export { gateway } from './feature.ts'
export type { FunctionPort } from './functions.ts'
export { SNIFFED_BYTES, typeByContent, typeByName } from './media-types.ts'
export type { Published } from './published.ts'
export type { Announcement } from './routes.ts'
