/** The interfaces between the sync loop and stored versions. A path is relative to the folder, with `/` between names. */

import type { WallClock } from '../../../../base/host/wall-clock.ts'
import type { CutContent, FileTarget, ListedChanges, PartCids, SimilarFile } from '../format/index.ts'
import type { Cause } from './causes.ts'
import type { DirectAnswer, DirectRequest } from './direct/schemas.ts'
import type { Linkage, LocalDirectory, LocalEntry, Privacy, Tree } from './tree.ts'

export interface StoredFile extends Privacy, Linkage {
  kind: 'file'
  /** Whatever the store needs to read the content again. The loop never looks into it. */
  ref: string
  /** The SHA-256 of the plaintext, in hex. */
  hash: string
  size: number
  mtimeMs: number
  executable: boolean
}

export interface StoredDirectory extends Privacy {
  kind: 'directory'
  /** Directories with equal references have equal content. */
  ref: string
}

export type StoredEntry = StoredFile | StoredDirectory

export interface Version {
  id: string
  /** The reference of the top directory, or undefined while nothing has been committed. */
  root: string | undefined
  /** How many commits each writer has made. A counter that falls reveals a rollback. */
  counters: Record<string, number>
  /** The writer's time in Unix milliseconds. */
  at?: number | undefined
  /** Whether this device wrote it. */
  isOwn?: boolean
  /** When the home cell was last restored or recovered, in Unix milliseconds. Only the head tells it. */
  restoredAt?: number | undefined
  /** Whether this device is a full node of that restored cell, so that its files may come from a backup too. */
  isRestoredHere?: boolean
  /** An owner has turned on the sync of symbolic links. */
  syncsLinks?: boolean
  /** Only the head tells it. */
  sharing?: Sharing
}

export interface Sharing {
  /** The hash of the newest access list. */
  list: string
  /** The peer ids of the owners and writers. */
  writers: string[]
  /** Whether they may hand files to each other. It is undefined if the list does not say. */
  isDirect: boolean | undefined
}

/** Reaches the other devices of a folder without its home cell. */
export interface Neighbours {
  self: string
  folderId: string
  /** The hash of the newest access list that any command on this device has seen. */
  newestList(): string | undefined
  nameOf(peerId: string): string
  isConnected(peerId: string): boolean
  /** Replaces the devices that are dialled in the background. @param onLan - also look for them by multicast */
  seek(peerIds: readonly string[], onLan: boolean): void
  call<R extends DirectRequest>(peerId: string, request: R, signal: AbortSignal): Promise<DirectAnswer<R>>
}

export interface DirectStatus {
  /** Why this device takes no part now. */
  obstacle?: string
  /** The other writers, while the home cell cannot be reached. */
  devices: Array<{
    peerId: string
    name: string
    state: 'level' | 'different' | 'absent'
    reason?: string
    differences?: number
    /** How many of its own changes wait for the home cell. */
    waiting?: number
  }>
  /** How many paths have a change that no version has. */
  uncommitted: number
  /** The changes that cannot pass between the devices. */
  waiting: Skipped[]
}

/**
 * Sets or removes one path. Changes apply in order, and missing parents are created. `directory` keeps a directory that
 * exists and replaces a file. A file replaces whatever is there, and `undefined` removes it with everything below.
 */
export interface Change {
  path: string
  entry: StoredFile | LocalDirectory | undefined
}

export interface VersionReader {
  /**
   * Lists a directory. An error blocks that subtree for this round, and deletes nothing.
   *
   * @param sought - if given, the list may lack the entries with other names
   */
  list(ref: string, signal: AbortSignal, sought?: readonly string[]): Promise<Array<[name: string, entry: StoredEntry]>>
  /** Lists a directory without the parts that an earlier listing of it had. */
  listChanges?(ref: string, signal: AbortSignal, before?: PartCids): Promise<ListedChanges<StoredEntry>>
  /** Yields the plaintext. The caller checks its size and hash. What `similar` has need not be fetched. */
  read(file: StoredFile, signal: AbortSignal, similar?: SimilarFile): AsyncIterable<Uint8Array>
  /** Writes the plaintext to an open file. The caller checks the size and hash that it returns. */
  readInto?(file: StoredFile, signal: AbortSignal, target: FileTarget): Promise<KnownFile>
}

/** The room for files on this device, which holds them until their commit, and on the node that keeps them afterwards. */
export type Room = Record<'own' | 'home', { freeBytes: number; node: string }>

/** Only `readable` permits a deletion. `unconfirmed` means that no holder has answered, or none has pinned it yet. */
export type CopyState = 'readable' | 'unreadable' | 'unconfirmed'

/** A stored file, and the references of the directories above it. */
export interface Located {
  directories: string[]
  file: StoredFile
}

/** Whether a survey takes the word of one full node or of all, or has them hash every block. */
export type SurveyDepth = 'one node' | 'all nodes' | 'every block'

export interface Damage {
  /** The references of the files that cannot be read. */
  refs: ReadonlySet<string>
  hasLostListing: boolean
}

export interface StoredCopies {
  /** Has the holders hash every block that a restore of each of these files from this version would read. */
  check(version: string, files: readonly Located[], signal: AbortSignal): Promise<CopyState[]>
  /** Finds what no holder can read of the newest version, which has these files. `write` reuses none of it. */
  survey(depth: SurveyDepth, files: () => Iterable<StoredFile>, signal: AbortSignal): Promise<Damage>
  /** Returns for how long the home cell keeps every version. */
  keptMs(signal: AbortSignal): Promise<number>
}

/** Allows a store to send content before its commit. */
export interface Ahead {
  signal: AbortSignal
  onSent(bytes: number): void
}

export interface VersionStore extends VersionReader {
  readonly copies: StoredCopies
  /** Returns the newest version, and throws if the home cell cannot be asked. */
  head(signal: AbortSignal): Promise<Version>
  /** Yields the ids of the versions that the home cell keeps, newest first. */
  history(signal: AbortSignal): AsyncIterable<string>
  version(id: string, signal: AbortSignal): Promise<Version>
  room(): Promise<Room>
  /** Counts the bytes that the node has sent. It is undefined if a commit sends nothing, because this node takes it. */
  sentBytes?(): number | undefined
  /**
   * Encrypts and stores content, and returns its reference. Several calls run at once. A file that changes while it is
   * read makes `content` throw. `previous` is a stored file whose unchanged pieces can be kept.
   */
  write(content: CutContent, size: number, previous: StoredFile | undefined, ahead?: Ahead): Promise<string>
  /**
   * Commits the changes on top of `parent`, and awaits `beforeSend` with the id of the new version. It returns undefined
   * if the head has moved on. After that or after an error, only the history shows whether the commit has landed.
   */
  commit(
    parent: Version,
    changes: Change[],
    beforeSend: (id: string) => Promise<void>,
    signal: AbortSignal,
  ): Promise<Version | undefined>
}

/** A commit throws this if its content must be written again. It is no failure, and the next round begins at once. */
export class StaleContent extends Error {}

export interface SyncOptions {
  /** The absolute path of the person's directory, which `markFolder` has marked. */
  directory: string
  /** The id that `markFolder` returned. */
  marker: string
  /** A private directory for this folder's index. It holds file names, so it must stay out of backups. */
  stateDirectory: string
  /** This device's name, for conflict copies. */
  device: string
  store: VersionStore
  /** Without it, the device syncs only through its home cell. */
  neighbours?: Neighbours
  /** The paths that this device holds at the start. The default is everything. */
  only?: readonly string[] | undefined
  /** Whether new files such as `Thumbs.db` stay on this device. */
  ignoresLitter?: boolean
  /** A reader receives changes and never commits. */
  readOnly: () => boolean
  /** The machine's time, which file times are compared with. */
  now: () => number
  /** The guarded time, by which the trash ages. */
  clock: Pick<WallClock, 'now' | 'cutoff'>
  /** Called when `state` changes. */
  onState?: (status: SyncStatus) => void
  /** Called after each round. */
  onRound?: () => void
}

export interface Skipped {
  path: string
  reason: string
  /** The names of the devices for which a handed path waits. */
  awaits?: string[]
}

export interface Pending {
  files: number
  bytes: number
  /** Both are absent until something has been transferred for a second. */
  bytesPerSecond?: number
  secondsLeft?: number
  /** How many of the files wait because they keep changing. */
  delayed?: number
}

export interface SyncStatus {
  /** `incomplete` means that everything is in sync except the skipped files. `failed` is retried. */
  state: 'syncing' | 'in sync' | 'incomplete' | 'paused' | 'failed'
  /** Why the folder is paused or has failed. It names no file of the folder. */
  reason?: string
  /** The code of the error with which the last round failed. */
  code?: string
  /** The `reason` for programs, if it is one that they tell apart. */
  cause?: Cause | undefined
  skipCauses?: Cause[]
  /** The id of the version that was last merged. */
  version?: string
  files: number
  bytes: number
  /** What the current round has yet to transfer. */
  pending: Pending
  /** The paths of the conflict copies in the folder. Like `skipped`, they must not leave the device. */
  conflicts: string[]
  skipped: Skipped[]
  /** The files that keep changing, and are therefore sent later. */
  delayed?: string[]
}

export type KnownFiles = Pick<Tree<LocalEntry>, 'get' | 'children' | 'files' | 'bytes'>

export interface KnownFile {
  hash: string
  size: number
}

export interface FolderSync {
  status(): SyncStatus
  /** Returns every path that was last synced or has been scanned since. A directory maps to null. */
  paths(): Map<string, KnownFile | null>
  /** Resolves when the changes that the disk has reported are scanned and merged. */
  settle(): Promise<void>
  /** Describes the exchange with the other writers. It is undefined if there are none. */
  directStatus(): DirectStatus | undefined
  /** Answers another device. @throws {CodedError} E_FOLDER_DENIED */
  answer(request: DirectRequest, peerId: string): Promise<DirectAnswer<DirectRequest>>
  /** Tells the loop that a node has connected. */
  meet(peerId: string): void
  /** What the last scan found in the directory. */
  known(): KnownFiles
  /** The version that this device saw last, even if that was before its start. */
  lastSeen(): string | undefined
  /** Tells the loop that the head may have changed, or that the home cell can be reached again. */
  wake(): void
  /** Scans the whole folder, merges, and returns the status after that. Only `mayDelay` lets busy files wait. */
  syncNow(options?: { mayDelay?: boolean }): Promise<SyncStatus>
  /** Reads every file again. The next round syncs those that have changed without getting a new time. */
  verify(signal: AbortSignal): Promise<void>
  /** A pause lasts across restarts. */
  pause(): Promise<void>
  /** Also accepts the mass change that paused the folder, or the deletions and handed files that wait in a folder that is not paused. */
  resume(): Promise<void>
  /** Replaces the paths that this device holds. @param save - stores them for the next start */
  select(only: readonly string[], save: () => Promise<void>): Promise<void>
  stop(): Promise<void>
}
