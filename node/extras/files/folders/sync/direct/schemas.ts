import { z } from 'zod'

export const MAX_ACTORS = 128
export const MAX_PAST = 16
export const MAX_COMMITS = 4
export const MAX_PAGE_OFFERS = 256
export const MAX_PAGE_BYTES = 262_144
export const MAX_PATH_CHARS = 4096
/** A device that is asked for offers counts as silent after this time without a byte. */
export const PAGE_SILENCE_MS = 5000
export const SLICE_BYTES = 2 * 1_048_576

const hash = z.string().regex(/^[0-9a-f]{64}$/)
const count = z.int().min(0)
const word = z.string().max(128)
const path = z.string().min(1).max(MAX_PATH_CHARS)
const mark = z.literal(true).exactOptional()

const vector = z
  .record(z.string().regex(/^[0-9a-f]{16}$/), count.min(1).max(2 ** 40))
  .refine((entries) => Object.keys(entries).length > 0 && Object.keys(entries).length <= MAX_ACTORS)
export type Vector = z.infer<typeof vector>

const content = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('file'),
    hash,
    size: count.max(2 ** 38),
    executable: z.boolean(),
    mtimeMs: z.int(),
    isPrivate: mark,
    isLink: mark,
  }),
  z.object({ kind: z.literal('directory'), isPrivate: mark }),
  z.object({ kind: z.literal('absent') }),
  z.object({ kind: z.literal('ignored') }),
])
export type Content = z.infer<typeof content>

/** What a path holds after a change. `past` has the beginnings of the keys of its latest earlier contents. */
const revision = z.object({ vector, content, author: word, past: z.array(z.string().max(12)).max(MAX_PAST) })
export type Revision = z.infer<typeof revision>

/**
 * Says that a revision was committed in this version, or before it. `sequence` is the sum of the version's counters.
 * With `isRevert`, the revision only equalled the base of one device, and may still be a change for another.
 */
const commit = z.object({ vector, content, version: word, sequence: count, atMs: count, isRevert: mark })
export type Commit = z.infer<typeof commit>

const offer = z.object({
  path,
  /** The key of the committed content on which the revision rests. */
  base: word,
  revision: revision.exactOptional(),
  /** The device has sent a commit for the path, and does not know its outcome yet. */
  isSent: z.boolean(),
  commits: z.array(commit).max(MAX_COMMITS),
})
export type Offer = z.infer<typeof offer>

/** A place in a device's log of changed paths. A device that starts, or shortens its log, begins a new `log`. */
const cursor = z.object({ log: word, serial: count })
export type Cursor = z.infer<typeof cursor>

const state = z.object({ cursor, isAway: z.boolean(), version: word, waiting: count })
export type DeviceState = z.infer<typeof state>

/** `id` is the folder's id, and `list` is the hash of the caller's newest access list. */
export const offersRequest = z.object({ id: hash, list: hash, state, after: cursor })
export const sliceRequest = z.object({ id: hash, list: hash, path, hash, offset: count })
export type DirectRequest =
  | ({ op: 'offers' } & z.infer<typeof offersRequest>)
  | ({ op: 'read' } & z.infer<typeof sliceRequest>)
export type DirectAnswer<R extends DirectRequest> = R extends { op: 'read' } ? Uint8Array : Page

export const offersPage = z.object({
  state,
  partners: z.array(word).max(64),
  offers: z.array(offer).max(MAX_PAGE_OFFERS),
  /** The serial of the last offer. It is that of `state` on the last page. */
  serial: count,
})
export type Page = z.infer<typeof offersPage>
