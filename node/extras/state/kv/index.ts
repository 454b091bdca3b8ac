// What other features may import from this one.
export { kv } from './feature.ts'
export type { KeyService, LeaseState, Watch, WatchEvent, WatchRequest, WatchResponse } from './types.ts'
