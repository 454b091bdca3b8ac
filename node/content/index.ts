// What other features may import from this one.
export type { MemberPorts, Transfer } from './block-service.ts'
export { INDEX_DIRECTORY } from './blocks/block-index.ts'
export { BlockStore } from './blocks/index.ts'
export { MAX_BLOCK_BYTES } from './constants.ts'
export { traverse, type GetBlock } from './dag.ts'
export { FetchError, type FetchProblem } from './fetch-problem.ts'
export type { FetchOptions } from './fetcher.ts'
export type { Lease, LocalPin, LocalPins, PinWalkProgress } from './pins/index.ts'
export { isLeaf, linksOf } from './pins/links.ts'
export { showVerify } from './repo-rows.ts'
export { readContent } from './routes.ts'
export { addRow, verifyRow, type AddRow, type GcRow, type VerifyRow } from './schemas.ts'
export type {
  AddEntry,
  AddOptions,
  Content,
  ContentInit,
  ContentOperations,
  NameResolver,
  PinningAddOptions,
  PinningContentOperations,
  RepoOperations,
} from './types.ts'
