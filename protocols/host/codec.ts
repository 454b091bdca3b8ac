import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

const MAX_ROOTS = 1024
const MAX_LISTS = 4096
export const MAX_FOUND = 256
export const MAX_PROOF_BLOCKS = 64

const count = z.int().min(0)
const cell = z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/)
const cid = z.string().regex(/^[a-z0-9]{8,128}$/)
const subject = z.string().regex(/^(folder:)?[\w-]{1,128}$/)
const message = z.string().max(512)

const head = z.strictObject({
  key: bytes(32),
  version: cid,
  lists: z.array(z.string().min(1).max(128)).min(1).max(MAX_LISTS).readonly(),
  sequence: count,
})
/** A folder's head, as its home cell describes it. `lists` has the hash of each access list, from the first to the newest. */
export type HostedHead = z.output<typeof head>

const keptHead = z.object({ cell, subject, version: cid, list: count, sequence: count, at: count })
/** A head at a host. `cell` is the home cell, `list` the number of access lists, and `at` the host's time of receipt. */
export type KeptHead = z.output<typeof keptHead>

const roots = z.array(cid).min(1).max(MAX_ROOTS).readonly()
const hosts = z.array(cell).max(16).readonly()

const request = z.discriminatedUnion('op', [
  z.strictObject({ op: z.literal('allowance') }),
  z.strictObject({ op: z.literal('status'), subject, roots }),
  z.strictObject({ op: z.literal('hold'), subject, roots, head: head.nullable() }),
  z.strictObject({ op: z.literal('release'), subject }),
  z.strictObject({
    op: z.literal('prove'),
    subject,
    root: cid,
    salt: bytes(32),
    blocks: z.array(bytes(3, 80)).min(1).max(MAX_PROOF_BLOCKS),
  }),
  z.strictObject({ op: z.literal('find'), key: bytes(32) }),
  z.strictObject({ op: z.literal('place'), cid, add: hosts, end: hosts }),
  z.strictObject({ op: z.literal('copies'), subjects: z.array(subject).max(256).readonly() }),
])
export type HostRequest = z.output<typeof request>
export type RequestOf<Op extends HostRequest['op']> = Extract<HostRequest, { op: Op }>

const holding = z.object({
  /** The requested roots that the host has accepted and not released. */
  holds: z
    .array(z.object({ cid, isWhole: z.boolean(), holders: z.array(z.string().max(128)).max(8), problem: message }))
    .max(MAX_ROOTS),
  /** How many other roots of the subject it has not released. */
  others: count,
  head: keptHead.nullable(),
})

const copy = z.object({
  subject,
  host: cell,
  state: z.enum(['fetching', 'held', 'full', 'refused', 'unreachable', 'failed']),
  message,
  since: count,
  provenAt: count.nullable(),
  fault: z.object({ at: count, message }).nullable(),
})

const done = defineCodec('host done', 64, z.object({}))
const holdingCodec = defineCodec('host holding', 2_097_152, holding)

/** The answer to each request. */
export const ANSWERS = {
  allowance: defineCodec('host allowance', 256, z.object({ spaceBytes: count, usedBytes: count })),
  status: holdingCodec,
  hold: holdingCodec,
  release: done,
  prove: defineCodec('host proof', 256, z.object({ digest: bytes(32).nullable() })),
  find: defineCodec('host heads', 131_072, z.object({ heads: z.array(keptHead).max(MAX_FOUND) })),
  place: done,
  copies: defineCodec('host copies', 2_097_152, z.object({ copies: z.array(copy).max(4096) })),
} as const
export type AnswerTo<Op extends HostRequest['op']> = ReturnType<(typeof ANSWERS)[Op]['decode']>

export const HOST: Protocol<HostRequest> = {
  id: '/kairos/host/1.0.0',
  requests: defineCodec('host request', 1_048_576, request),
  brokenCode: 'E_PEER_UNREACHABLE',
}

export const hostCodecs = [HOST.requests, ...new Set(Object.values(ANSWERS))] as const
