import type { z } from 'zod'
import type { listNames, revertName } from '../../../files/names/routes.ts'
import type { DocumentOf, GivenParams } from '../../../base/http/route.ts'
import type { UsageEntry, UsageTotal } from '../../../files/du/routes.ts'
import type { Changes, Rules, TreeProgress } from '../../../files/trees/index.ts'
import type { addContent, addPin } from '../../../files/pins/routes.ts'
import type { inviteMember } from '../../../mesh/membership/routes.ts'
import type { queryMesh, QueryRow } from '../../../ops/query/routes.ts'
import type { SqlChoice } from '../../../ops/query/sql.ts'
import type { StatusDocument } from '../../../ops/status/schemas.ts'
import type { CoherenceDocument } from '../../../sensing/coherence/schemas.ts'
import type { MemoryDocument } from '../../../records/journal/schemas.ts'
import type { addSignal, pushReadings } from '../../../sensing/signals/routes.ts'
import type { CallOptions } from '../../../extras/app/rpc/client/types.ts'
import type { EventType } from './events.ts'

/** A `Date`, Unix milliseconds, or a text as on the command line: `2026-03-01T12:00Z`, or how long ago, such as `7d`. */
export type Time = Date | number | string

export type InviteOptions = Partial<GivenParams<typeof inviteMember>> & CallOptions

/** The settings of `kairos signal add`, without those of other inputs. A rhythm feeds T_sync unless `chain` is false. */
export type FeedOptions = Pick<
  GivenParams<typeof addSignal>,
  | 'name'
  | 'rhythmHz'
  | 'bandHz'
  | 'phases'
  | 'level'
  | 'rateHz'
  | 'slotS'
  | 'times'
  | 'delayMs'
  | 'chain'
  | 'windowS'
  | 'keepS'
  | 'with'
  | 'share'
> &
  CallOptions

/** A signal whose readings come from the program. */
export interface Feed {
  readonly name: string
  /**
   * Adds samples of a wave, or phases in rad if the feed has `phases`.
   *
   * @param times - Unix milliseconds, one for each value. Without them, the values are the newest readings.
   */
  push(
    values: number | Iterable<number>,
    times?: number | Date | Iterable<number>,
  ): Promise<Pick<z.output<typeof pushReadings.answers.document>, 'accepted' | 'dropped'>>
  /** Removes the signal. Until then the node is a site, also after a restart, and counts as silent without readings. */
  remove(): Promise<void>
}

export interface EventOptions<Type extends EventType> extends CallOptions {
  /** Only these types, and `gap`. */
  types?: readonly Type[] | undefined
  /** Begins after the event with this cursor instead of now. 0 begins with the oldest event that the node still has. */
  cursor?: number | undefined
}

/** Text, bytes, or a stream of them, such as that of `fs.createReadStream`. */
export type FileData = string | Uint8Array | AsyncIterable<string | Uint8Array>

export type AddFileOptions = Omit<GivenParams<typeof addContent>, 'name' | 'wrap' | 'pinName' | 'bases' | 'keep'> &
  CallOptions & {
    /** The name of which the content becomes the next version. */
    name?: string | undefined
    keep?: KeepRule | undefined
  }

/** A number of versions such as 5, a time such as `'30d'`, or `'all'`. */
export type KeepRule = number | string

export interface VersionOptions extends CallOptions {
  /** The number of a version. A `Date` or an ISO text means the version that was the newest then. */
  at?: number | Date | string | undefined
}

export interface HistoryOptions extends CallOptions {
  /** Lists only this many of the newest versions. */
  limit?: number | undefined
  /** Asks the holders for the copies of each version. */
  copies?: boolean | undefined
}

export type NameRow = DocumentOf<typeof listNames>['entries'][number]
export type NameChange = DocumentOf<typeof revertName>
export type { VersionRow } from '../../../files/pins/name-schemas.ts'

/** A file or directory of this machine. */
export interface LocalPath {
  path: string
}

/** How far one step of long work has come. */
export interface Progress extends Omit<TreeProgress, 'step'> {
  /** `list` and `scan` count entries, `diff` differences, `measure` pins and `verify` blocks. The others count bytes. */
  step: TreeProgress['step'] | 'measure' | 'verify'
  /** With `verify`: the node whose copy is checked. */
  holder?: string
}

export interface ProgressOptions {
  /** Hears about each step at most ten times a second, and once more before the call returns. */
  onProgress?: ((progress: Progress) => void) | undefined
}

export interface TreeOptions extends VersionOptions, ProgressOptions {}

export interface UsageOptions extends TreeOptions {
  /** Lists only this many entries, and adds up the others. */
  limit?: number | undefined
}

export type Usage = Omit<UsageTotal, 'type'> & { entries: UsageEntry[] }

export interface AddPathOptions extends AddFileOptions, Rules, ProgressOptions {
  /** Reads every file, also those that look unchanged since the last add. */
  reread?: boolean | undefined
  /** Goes on without the files that cannot be read. */
  skipUnreadable?: boolean | undefined
  /** Hears how a directory has changed since its last add, and which paths were left out for which reason. */
  onSummary?: ((summary: { changes: Changes | undefined; leftOut: Record<string, string[]> }) => void) | undefined
}

export type DiffOptions = Rules & TreeOptions

export interface UpdateCopyOptions extends TreeOptions {
  /** The version that the copy has, if this user's `get` has not written it. */
  from?: string | undefined
}

export type { DiffRow, LsRow } from '../../../files/content/schemas.ts'
export type { Update } from '../../../files/trees/update.ts'

export type PinningOptions = Omit<GivenParams<typeof addPin>, 'path' | 'wait'> &
  CallOptions & {
    /** Resolves only when the copies are held. An object limits how many, and for how long. */
    wait?: boolean | GivenParams<typeof addPin>['wait']
  }

/** `limitMs` limits the time for computing, and defaults to 10 s. */
export type SqlOptions = SqlChoice & CallOptions & { partial?: boolean; limitMs?: number }
/** Without `peer`, a query asks all nodes. */
export type QueryOptions = Omit<GivenParams<typeof queryMesh>, 'what' | 'all'> & CallOptions

/** A node of another cell leaves some fields out. */
interface Topics {
  status: Partial<StatusDocument>
  coherence: Partial<CoherenceDocument>
}

/** A node that gives no answer has a row with `error` instead of `data`. */
export type PeerAnswer<Topic extends string = string> = Omit<QueryRow, 'data'> & {
  data?: Topic extends keyof Topics ? Topics[Topic] : Record<string, unknown>
}

/** The state of a node at one time. `Own` is the type of the program's records, which the library does not check. */
export type Memory<Own extends object = Record<string, unknown>> = Omit<MemoryDocument, 'record'> & { record?: Own }

export interface RememberOptions<Own extends object> extends CallOptions {
  /** Up to 300 characters. */
  note?: string | undefined
  /** A JSON object of up to 2 KiB. It stays in the cell. */
  record?: Own | undefined
  /** Puts the note into the memory's block too, which any member can fetch. */
  shareNote?: boolean | undefined
}

export interface PastOptions extends CallOptions {
  /** The name or the peer id of another node of the cell. */
  peer?: string | undefined
}

export interface AddGlyphOptions extends CallOptions {
  /** The name or the CID of the glyph whose next version this is. */
  replaces?: string | undefined
  /** Who outside the cell may read it. A new glyph is private, and a pinned one keeps its audience. */
  share?: 'mesh' | 'none' | undefined
}

export interface MemoriesOptions extends PastOptions {
  from?: Time | undefined
  to?: Time | undefined
  /** The memories of all nodes of the cell. */
  all?: boolean | undefined
  /** Only those whose note or record has all these words, in any letter case. */
  text?: string | undefined
  limit?: number | undefined
  newestFirst?: boolean | undefined
  /** The `cursor` of the last memory of the previous page. */
  after?: string | undefined
}
