/** What the phone's page and its worker say to each other. */
import type { PushAnswer, PushRequest } from '../../../../ops/channels/index.ts'
import type { FileEntry } from '../../../../files/folders/format/listing.ts'
import type { LightError } from '../light/messages.ts'

/** A file or directory in a folder. The top directory has the empty path. */
export interface FolderPath {
  /** The folder's id. */
  folder: string
  path: string
}

export interface PhoneFolder {
  id: string
  name: string
  canWrite: boolean
  /** The newest version that this phone has verified. */
  version: string
  /** The hashes of the access lists that this phone has seen. */
  lists: string[]
  /** The home cell no longer lists the folder for this phone. */
  isWithdrawn: boolean
}

export type Listed = [name: string, entry: FileEntry | { kind: 'directory'; files: number }]

/** A file that stays on the phone. */
export interface OfflineFile extends FolderPath {
  entry: FileEntry
}

export interface UploadRow {
  id: string
  name: string
  size: number
  /** A `shared` file came from the share sheet, and waits until the person chooses its directory. */
  step: 'shared' | 'waiting' | 'encrypting' | 'sending' | 'failed' | 'done'
  /** How much of the step is done, from 0 to 1. */
  progress: number
  /** The path at which the home cell has committed the file. */
  savedAs?: string
  problem?: LightError
}

export interface PhoneState {
  /** It is null until this phone has joined. */
  name: string | null
  /** The ticket with which it has joined. */
  ticket: string | null
  isConnected: boolean
  /** Why the home cell does not answer. */
  problem: LightError | null
  folders: PhoneFolder[]
  uploads: UploadRow[]
  kept: OfflineFile[]
  /** The paths of the kept files whose new content has not found room. */
  outdated: string[]
  /** The progress of each file that is being fetched, by its hash. */
  fetching: Record<string, number>
}

/** What the page may ask of the worker. */
export interface PhoneCalls {
  join(ticket: string): Promise<void>
  /** Erases the key and all files on this phone. */
  leave(): Promise<void>
  /** The phone has changed its network, so its connections are dead. */
  reconnect(): Promise<void>
  /** Without a connection it returns what it returned last, or undefined. */
  list(directory: FolderPath): Promise<Listed[] | undefined>
  fetch(file: OfflineFile): Promise<Blob>
  thumbnail(file: OfflineFile): Promise<ArrayBuffer | null>
  stopFetching(hash: string): Promise<void>
  keep(file: OfflineFile): Promise<void>
  release(file: FolderPath): Promise<void>
  /** Resolves when the files are in the browser's storage. */
  upload(files: File[], directory: FolderPath): Promise<void>
  /** Queues the files from the share sheet. */
  uploadShared(directory: FolderPath): Promise<void>
  retry(id: string): Promise<void>
  /** Takes uploads off the list, and gives up those that are not done. */
  discard(ids: string[]): Promise<void>
  push(request: PushRequest): Promise<PushAnswer>
}

export type PhoneMessage =
  | { type: 'ask'; id: number; name: keyof PhoneCalls; details: unknown[] }
  | { type: 'answer'; id: number; value?: unknown; error?: LightError }
  | { type: 'state'; state: PhoneState }
