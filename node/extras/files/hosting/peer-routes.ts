// docs/internals/hosting.md has the rules.
import { z } from 'zod'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import type { DocumentOf, ParamsOf } from '../../../base/http/route.ts'
import { released } from './schemas.ts'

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

const label = z.strictObject({ name: z.string().regex(/^[a-z0-9][a-z0-9._-]{0,63}$/), at: count.max(8.64e15) })
/** The tenant's name for a pin, and when the name was moved to it. */
export type Label = z.output<typeof label>

const roots = z.array(cid).min(1).max(MAX_ROOTS).readonly()
const hosts = z.array(cell).max(16).readonly()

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

const LIMITS = { isRepeatable: true, waitMs: 60_000 } as const
const OF_TENANT = { from: 'full nodes', ...LIMITS } as const
const OF_ROOTS = { ...OF_TENANT, maxBytes: 1_048_576, maxAnswerBytes: 2_097_152, answers: { document: holding } }

export type Holding = DocumentOf<typeof showHolding>
export type HoldRequest = ParamsOf<typeof holdRoots>

export const showAllowance = definePeerRoute({
  name: 'hosting/allowance',
  ...OF_TENANT,
  summary: 'Tells a tenant how much space it has and uses.',
  params: z.strictObject({}),
  answers: { document: z.object({ spaceBytes: count, usedBytes: count, released: released.exactOptional() }) },
})

export const showReleased = definePeerRoute({
  name: 'hosting/released',
  ...OF_TENANT,
  summary: 'Tells a cell what it has released here, without making it a tenant.',
  params: z.strictObject({}),
  answers: { document: released.nullable() },
})

export const showHolding = definePeerRoute({
  name: 'hosting/status',
  ...OF_ROOTS,
  summary: 'Tells a tenant which roots of a pin or a folder the host holds.',
  params: z.strictObject({ subject, roots }),
})

export const holdRoots = definePeerRoute({
  name: 'hosting/hold',
  ...OF_ROOTS,
  summary: 'Fetches and keeps the roots of a pin or a folder for a tenant, and answers after at most 10 seconds.',
  params: z.strictObject({ subject, roots, head: head.nullable(), label: label.exactOptional() }),
})

export const releaseRoots = definePeerRoute({
  name: 'hosting/release',
  ...OF_TENANT,
  summary: 'Releases a pin or a folder of a tenant.',
  params: z.strictObject({ subject }),
  answers: { document: z.null() },
})

/** `blocks` are multihashes. The digest is null if the node lacks the root or a block. */
export const proveBlocks = definePeerRoute({
  name: 'hosting/prove',
  ...OF_TENANT,
  summary: 'Proves to a tenant that this node has blocks of a root.',
  params: z.strictObject({
    subject,
    root: cid,
    salt: bytes(32),
    blocks: z.array(bytes(3, 80)).min(1).max(MAX_PROOF_BLOCKS),
  }),
  answers: { document: z.object({ digest: bytes(32).nullable() }) },
})

export const findByKey = definePeerRoute({
  name: 'hosting/find',
  from: 'mesh',
  ...LIMITS,
  maxAnswerBytes: 131_072,
  summary: 'Lists the heads of folders that the host keeps under a public recovery key.',
  params: z.strictObject({ key: bytes(32) }),
  answers: { document: z.array(keptHead).max(MAX_FOUND) },
})

export const placeCopies = definePeerRoute({
  name: 'hosting/place',
  from: 'cell',
  isRepeatable: true,
  summary: 'Begins and ends the copies of a pin at hosts, for a light node.',
  params: z.strictObject({ cid, add: hosts, end: hosts }),
  answers: { document: z.null() },
})

export const listCopies = definePeerRoute({
  name: 'hosting/copies',
  from: 'cell',
  ...LIMITS,
  maxBytes: 65_536,
  maxAnswerBytes: 2_097_152,
  need: ['pin.read'],
  summary: 'Lists the copies of pins and folders at hosts, for a light node.',
  params: z.strictObject({ subjects: z.array(subject).max(256).readonly() }),
  answers: { document: z.array(copy).max(4096) },
})
