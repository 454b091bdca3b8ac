// What other features may import from this one.
export type { MemberPorts, Transfer } from './block-service.ts'
export { INDEX_DIRECTORY } from './blocks/block-index.ts'
export { matches, requireCheckable } from './blocks/hashes.ts'
export { BlockStore } from './blocks/index.ts'
export { pipelined } from './blocks/pipelined.ts'
export { isEmptyStore, markAsUnrecorded } from './blocks/records-mark.ts'
export { isOutOfRoom } from './blocks/refusals.ts'
export { recordKeysOf } from './built.ts'
export { onBases } from './bases.ts'
export { MAX_BASES, MAX_BLOCK_BYTES } from './constants.ts'
export { traverse, type GetBlock } from './dag.ts'
export { extractTar } from './extract.ts'
export { FetchError, type FetchProblem } from './fetch/fetch-problem.ts'
export type { FetchOptions } from './fetch/fetcher.ts'
export { carReader } from './car-reader.ts'
export { addEntries } from './add.ts'
export { kuboLayout, type LayoutOptions } from './layout.ts'
export { readMultipart } from './multipart.ts'
export { localEntries, type FilesOptions } from './local-files.ts'
export type { Lease, LocalPin, LocalPins, PinWalkProgress } from './pins/index.ts'
export { checkRoot, checkWalkable, followedLinks, isInline, isLeaf, linksOf, writtenLinksOf } from './pins/links.ts'
export { keysOf } from './pins/pages.ts'
export { rowsUnder } from './pins/records.ts'
export { readFile } from './read.ts'
export { showVerify } from './repo-rows.ts'
export { collectGarbage, getContent, listDirectory, readContent, showRepo, statContent } from './routes.ts'
export { addRow, verifyRow, type AddRow, type GcRow, type VerifyRow, type StatDocument, type LsRow } from './schemas.ts'
export { readTar, cleanPath } from './tar/read.ts'
export { writeTar, type TarEntry } from './tar/write.ts'
export { joinWithin, list, resolvePath, walkTree } from './tree.ts'
export type {
  AddEntry,
  AddOptions,
  ArchiveWatch,
  Content,
  ContentInit,
  ContentOperations,
  NameResolver,
} from './types.ts'
export { decodeNode, type UnixFsNode } from './unixfs-node.ts'
export type { HandedFile } from './by-path.ts'
export { notUtf8 } from './file-names.ts'
export { watchStdin } from './steady-read.ts'
export { readHandedFile } from './by-path.ts'
export { describeAttributes } from './file-times.ts'
