import { z } from 'zod'
import { bytes } from '../../../../../protocols/shared/fields.ts'

const MAX_FOLDER_HOSTS = 8
export const MAX_HISTORY_ROWS = 1000
export const MAX_DAMAGED = 1000
export const MAX_KEPT_VERSIONS = 16
const MAX_FOLDERS = 256
const MAX_FOLDER_NODES = 64
const MAX_FOLDER_LINKS = 100
export const MAX_LINK_MS = 90 * 86_400_000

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
  /** The newest form of a folder that the device can open. It is absent for the first. */
  format: z.int().optional(),
})
export type DeviceReport = z.infer<typeof report>

export const requests = {
  head: z.strictObject({ id }),
  watch: z.strictObject({ id, known: version.nullable() }),
  commit: z.strictObject({ id, base: version.nullable(), version, hosts }),
  history: z.strictObject({ id, until: time, limit: z.int().min(1).max(MAX_HISTORY_ROWS) }),
  copies: z.strictObject({ id }),
  hosts: z.strictObject({ id, hosts }),
  merged: z.strictObject({ id, host: cell, version }),
  remove: z.strictObject({ id }),
  list: z.strictObject({}),
  link: z.strictObject({ id, root: version, label, lifetimeMs: z.int().min(1).max(MAX_LINK_MS) }),
  links: z.strictObject({ id }),
  unlink: z.strictObject({ id, cid: version }),
  devices: z.strictObject({ id, report: report.nullable() }),
}
export type Operation = keyof typeof requests
export type FolderRequest =
  | { [Op in Operation]: { op: Op } & z.infer<(typeof requests)[Op]> }[Exclude<Operation, 'list'>]
  | { op: 'list' }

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

export const answers = {
  head: z
    .object({
      version,
      hosts,
      freeBytes: z.int().min(0),
      damaged,
      restoredAt: time.optional(),
      isBehindHost: z.boolean().optional(),
      isGuest: z.boolean().optional(),
      hasLinks: z.boolean().optional(),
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
    .array(z.object({ peerId: z.string().max(128), report: report.extend({ at: date }).nullable() }))
    .max(MAX_FOLDER_NODES),
}
export type FolderAnswers = { [Op in keyof typeof answers]: z.infer<(typeof answers)[Op]> }
