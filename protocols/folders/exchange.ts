import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

export const MAX_FOLDER_HOSTS = 8
export const MAX_HISTORY_ROWS = 1000
export const MAX_DAMAGED = 1000
export const MAX_FOLDERS = 256
const MAX_FOLDER_NODES = 64
const MAX_FOLDER_LINKS = 100
export const MAX_LINK_MS = 90 * 86_400_000
const MAX_ANSWER_BYTES = 262_144

const id = z.string().regex(/^[0-9a-f]{64}$/)
const version = z.string().regex(/^b[a-z2-7]{20,120}$/)
const time = z.int().min(0)
const cell = z.string().min(1).max(64)
const hosts = z.array(cell).max(MAX_FOLDER_HOSTS)
const label = bytes(0, 1280)

/** How far a device has got. `version` is the last one that it has merged, and `sequence` the sum of its counters. */
const report = z.object({
  version,
  sequence: z.int().min(0),
  state: z.enum(['syncing', 'in sync', 'incomplete', 'paused', 'failed', 'left']),
  skipped: z.int().min(0),
  isPartial: z.boolean(),
})
export type DeviceReport = z.infer<typeof report>

const request = z.discriminatedUnion('op', [
  z.strictObject({ op: z.literal('head'), id }),
  z.strictObject({ op: z.literal('watch'), id, known: version.nullable() }),
  z.strictObject({ op: z.literal('commit'), id, base: version.nullable(), version, hosts }),
  z.strictObject({ op: z.literal('history'), id, until: time, limit: z.int().min(1).max(MAX_HISTORY_ROWS) }),
  z.strictObject({ op: z.literal('copies'), id }),
  z.strictObject({ op: z.literal('hosts'), id, hosts }),
  z.strictObject({ op: z.literal('merged'), id, host: cell, version }),
  z.strictObject({ op: z.literal('remove'), id }),
  z.strictObject({ op: z.literal('list') }),
  z.strictObject({ op: z.literal('link'), id, root: version, label, lifetimeMs: z.int().min(1).max(MAX_LINK_MS) }),
  z.strictObject({ op: z.literal('links'), id }),
  z.strictObject({ op: z.literal('unlink'), id, cid: version }),
  z.strictObject({ op: z.literal('devices'), id, report: report.nullable() }),
])
export type FolderRequest = z.infer<typeof request>

const hostCopy = z.object({
  host: cell,
  state: z.enum(['fetching', 'held', 'full', 'refused', 'unreachable', 'failed']),
  message: z.string().max(2048),
  version: version.nullable(),
})

/** `bytes` is what the answering node stores only for earlier versions. It is null until that has been measured. */
const past = z.object({ bytes: z.int().min(0).nullable(), keepMs: time, thinAfterMs: time })

/** What the answering node lacks of the head. */
const damaged = z.array(version).max(MAX_DAMAGED)

const date = time.max(8.64e15)
const period = { created: date, expires: date }

/** Only nodes of 0.8.0 read `awaitsMerges` and `level`. */
const answers = {
  head: z
    .object({
      version,
      hosts,
      freeBytes: z.int().min(0),
      damaged,
      restoredAt: time.optional(),
      isBehindHost: z.boolean().optional(),
      awaitsMerges: z.boolean().optional(),
    })
    .nullable(),
  watch: z.boolean(),
  commit: z.enum(['committed', 'lost', 'pending']),
  history: z.array(z.object({ version, at: time })).max(MAX_HISTORY_ROWS),
  copies: z.object({
    holders: z.int().min(0),
    hosts: z.array(hostCopy).max(MAX_FOLDER_HOSTS),
    history: past,
  }),
  hosts: z.null(),
  merged: z.null(),
  remove: z.null(),
  list: z.array(z.object({ id, version })).max(MAX_FOLDERS),
  link: z.object({ origin: z.string().regex(/^https:\/\/[\w.:[\]-]{1,300}$/), ...period }),
  links: z.array(z.object({ cid: version, by: z.string().max(128), label, ...period })).max(MAX_FOLDER_LINKS),
  unlink: z.null(),
  devices: z
    .array(
      z.object({ peerId: z.string().max(128), level: z.int().min(0), report: report.extend({ at: date }).nullable() }),
    )
    .max(MAX_FOLDER_NODES),
}
export type FolderAnswers = { [Op in keyof typeof answers]: z.infer<(typeof answers)[Op]> }

export const FOLDERS: Protocol<FolderRequest> = {
  id: '/kairos/folders/1.0.0',
  requests: defineCodec('folder request', 2048, request),
  brokenCode: 'E_PEER_UNREACHABLE',
}

/** An answer is a map whose one key is the request's `op`. */
export const folderAnswerCodec = defineCodec(
  'folder answer',
  MAX_ANSWER_BYTES,
  z
    .strictObject(answers)
    .partial()
    .refine((answer) => Object.keys(answer).length === 1),
)
export const foldersCodecs = [FOLDERS.requests, folderAnswerCodec] as const
