import { z } from 'zod'
import { count, isoTime, lineOfText, names, peer, staleMark } from '../../base/http/shapes.ts'
import { shareParam } from '../../mesh/shares/index.ts'
import { cellName, copyTotal, hostedCopy, ofTenant } from './hosted-copies.ts'
import { parseKeep } from './keep.ts'
import { PIN_STATUSES } from './queries.ts'

/** The bounds of what a caller may send. The cell decides what its state accepts. */
export const pinName = lineOfText(255)
const copies = z
  .number()
  .int()
  .min(-1)
  .max(64)
  .refine((count) => count !== 0, 'give 1 or more, or -1 for every member')
  .describe('Copies; -1 for every member')
export const mode = z.enum(['recursive', 'direct'])
export type PinMode = z.output<typeof mode>
const priority = z.number().int().min(0).max(9).describe('Higher is fetched first')
export const allocations = z.array(peer).max(64).describe('Preferred holders')
export const metadata = z
  .record(lineOfText(64).min(1), lineOfText(1024))
  .refine((given) => Object.keys(given).length <= 16, 'at most 16 keys')
const origins = z.array(z.string().startsWith('/').max(256)).max(8).describe('Multiaddresses of peers that have it')
const expiresInSeconds = z
  .union([z.number().int().min(1).max(3_155_760_000, 'is over 100 years'), z.literal('never')], {
    error: 'give a whole number of seconds, or never',
  })
  .describe('From now, at most 100 years; `never`, the default, lifts an expiry')
const waitCopies = z.number().int().min(1).max(64).describe('All allocations by default')
const waitTimeoutMs = z.number().int().min(1).max(2_147_483_647)

export const replication = { replicationMin: copies.exactOptional(), replicationMax: copies.exactOptional() }

interface Replication {
  replicationMin?: number | undefined
  replicationMax?: number | undefined
}

/** For a schema with both bounds. A min above max can be refused without asking the cell. */
export const replicationOrder = [
  ({ replicationMin: min, replicationMax: max }: Replication) =>
    min === undefined || max === undefined || max === -1 || (min !== -1 && min <= max),
  { path: ['replicationMin'] as string[], error: 'is above replicationMax' },
] as const

/** Absent: the default of the cell (min 2, max 3, or the cell's size where that is less), or as the pin has it. */
export const pinOptions = {
  name: pinName.exactOptional(),
  mode: mode.exactOptional(),
  ...replication,
  allocations: allocations.exactOptional(),
  expiresInSeconds: expiresInSeconds.exactOptional(),
  metadata: metadata.exactOptional(),
  origins: origins.exactOptional(),
  priority: priority.exactOptional(),
}
export const fileNames = z
  .array(pinName.min(1))
  .max(16)
  .exactOptional()
  .describe('Replaces the names under which the content of an existing pin was added')
export const keepRecursive = z.boolean().exactOptional().describe('Refuse to make a recursive pin direct')
/** Options that only a light node has. They concern only its own pins. */
export const ownPinOptions = {
  ...pinOptions,
  local: z.boolean().exactOptional().describe('On a light node, pin on that node only instead of in its cell'),
}
/** What lets a pin cross the border of the mesh (docs/extras/gateway.md). */
export const markOptions = {
  public: z
    .boolean()
    .exactOptional()
    .describe('Whether anybody may read it from a gateway; needs the right pin.public'),
  confirmPublic: z
    .boolean()
    .exactOptional()
    .describe('Publish it with all that it links to, although no member has built it; for the owner only'),
  outside: z
    .boolean()
    .exactOptional()
    .describe('Fetch it from the configured outside sources; needs the right pin.outside'),
  maxBytes: z.number().int().min(1).exactOptional().describe('The most that is fetched from outside; 1 GiB by default'),
}
export const shareOptions = {
  share: shareParam,
  confirmShare: z
    .boolean()
    .exactOptional()
    .describe('Share it with all that it links to, although no member has built it; for the owner only'),
}
const cells = z.array(cellName).max(16)
/** The other operators that keep a copy (docs/extras/hosting.md). */
export const hostOptions = {
  with: cells
    .exactOptional()
    .describe('Cells that are to keep a copy, besides those that do; needs the right pin.host'),
  without: cells.exactOptional().describe('Cells that are to release their copy; needs the right pin.host'),
}
/** For a name. Unlike `with` of a pin, this replaces the earlier list. */
export const keepersParam = cells
  .min(1)
  .exactOptional()
  .describe('The other cells that keep a copy of each version, and so may read it; or `none`')
const total = copyTotal.exactOptional().describe('All copies, if some are kept by or for other operators')
export interface MarkOptions {
  public?: boolean | undefined
  confirmPublic?: boolean | undefined
  outside?: boolean | undefined
  maxBytes?: number | undefined
}
const publicMark = z.literal(true).exactOptional().describe('Present if anybody may read it from a gateway')
const shareMark = z.array(z.string()).exactOptional().describe('The other cells that may read it, or `mesh`')
const fileName = z.string().exactOptional().describe('The name of the file or directory that was added')

export const keepParam = z
  .string()
  .max(32)
  .refine((text) => parseKeep(text) !== undefined, 'give a number of versions such as 5, a time such as 30d, or all')
  .exactOptional()
  .describe('From now on, keep this many versions (5), each version for this long after the next (30d), or `all`')
export const allowEmpty = z
  .boolean()
  .exactOptional()
  .describe('Let a directory without files follow a version with files')

/** What `add` knows about the content that it pins. With a name, the content becomes the next version of that name. */
export const addition = z.strictObject({
  name: lineOfText(300).min(1).exactOptional(),
  source: z.string().max(4096).exactOptional(),
  isNameGiven: z.boolean().exactOptional(),
  bytes: count.exactOptional(),
  files: count.exactOptional(),
  keep: keepParam,
  allowEmpty,
})
export type Addition = z.output<typeof addition>

export const versionOutcome = z
  .object({
    name: z.string(),
    number: count.exactOptional().describe('Absent if the content is no version of the name'),
    isNew: z.boolean().describe('False if the name had this content already, or was left as it is'),
    left: z
      .enum(['set', 'others'])
      .exactOptional()
      .describe('Why the name was not moved: others rely on it, or somebody else has written it'),
    setName: z.string().exactOptional().describe('The set name that a plain `add` does not move'),
    cameFrom: z.string().exactOptional().describe('The source of the version before, if it was another'),
    dropped: count.exactOptional().describe('The number of old versions that the name has given up'),
    lostAccess: z.array(z.string()).exactOptional().describe('The cells that could read the name, and no longer can'),
    endedKeepers: z.array(z.string()).exactOptional().describe('The cells that kept a copy, and no longer do'),
  })
  .meta({ id: 'VersionOutcome' })
export type VersionOutcome = z.output<typeof versionOutcome>
const version = versionOutcome.exactOptional().describe('In the answer to `add`: what has become of the name')

const pinOptionsSchema = z.strictObject(ownPinOptions)
export type PinOptions = z.output<typeof pinOptionsSchema> & {
  /** The claim is that of this name, which the pin follows from now on. Only the names of a full node set this. */
  follows?: string
  keepRecursive?: boolean
  fileNames?: string[]
  added?: Addition
  /** The name to note (`marks/file-name.ts`). A light node turns it into metadata before it asks a full node. */
  fileName?: string
  /** When `add` has stored it, in Unix milliseconds. It orders the pin among the versions of `fileName`, or else of `name`. */
  addedAt?: number
  /** The command has checked that all of the content may be public, so it may widen a public claim. */
  publishes?: boolean
  /** The command sets the claim's public mark next. */
  marksPublic?: boolean
}

/** Which claims end. Without either field it is the owner's claim, or the glyph's if the owner has none. */
export const pinRemoval = z.strictObject({
  allClaims: z.boolean().exactOptional(),
  claim: z.literal('glyph').exactOptional(),
  /** The name by which a person has meant the pin. The other names of the same content keep it. */
  name: z.string().max(300).exactOptional(),
})
export type PinRemoval = z.output<typeof pinRemoval> & {
  /** A person's request drops the versions of added names too. A feature ends only the claim that it has made. */
  dropsVersions?: boolean
}
/** `claim` says which claim moves, as in `pinRemoval`. */
export const pinUpdate = z.strictObject({ keep: z.boolean(), claim: pinRemoval.shape.claim })
export type PinUpdate = z.output<typeof pinUpdate>

const anyTime = z.iso.datetime({ offset: true, error: 'give a date, a time and a zone, such as 2030-01-31T12:00:00Z' })

export const pinClaim = z
  .strictObject({
    kind: z.enum([
      'owner',
      'name',
      'glyph',
      'privateglyph',
      'token',
      'job',
      'host',
      'folder',
      'update',
      'readings',
      'versions',
    ]),
    id: z
      .string()
      .regex(/^[\x21-\x7e]{1,128}$/)
      .exactOptional()
      .describe('The name, the holder of the token, the tenant, the folder, or the signal and its site'),
    expires: anyTime.nullable(),
    mode,
    ...replication,
  })
  .refine(...replicationOrder)
  .refine(({ kind, id }) => ['name', 'token', 'host', 'folder', 'readings'].includes(kind) === (id !== undefined), {
    path: ['id'],
    error: 'only the claims of names, tokens, tenants, folders and readings have an id, and they must have one',
  })
  .meta({ id: 'PinClaim' })
/** Who wants content kept, until when, and in how many copies. */
export type PinClaim = z.output<typeof pinClaim>

export const pinWait = z.strictObject({
  copies: waitCopies.exactOptional(),
  timeoutMs: waitTimeoutMs.exactOptional(),
})
/** Copies that must be pinned, all allocations when absent; and how long that may take. */
export type PinWait = z.output<typeof pinWait>

/** How what is added is pinned, in the query of `add`. */
export const addPinParams = {
  pin: z.boolean().exactOptional().describe('False adds without a pin, and true also reports each pin in a row'),
  pinName: pinName.exactOptional(),
  public: z.boolean().exactOptional().describe('Let anybody read it from a gateway; needs the right pin.public'),
  share: shareParam,
  sharedName: pinName
    .min(1)
    .exactOptional()
    .describe('Point this name at it; `share` and `with` then apply to the name'),
  with: keepersParam,
  keep: keepParam,
  allowEmpty,
  makesName: z.boolean().exactOptional().describe('False pins the content, and makes no version of any name'),
  source: addition.shape.source.describe('The path that was read, or with a final slash the directory of several'),
  isNameFromPath: z.boolean().exactOptional().describe('`pinName` was derived from the path, and not chosen'),
  ...replication,
  allocations: allocations.exactOptional(),
  expiresInSeconds: expiresInSeconds.exactOptional(),
  metadata: metadata.exactOptional(),
  priority: priority.exactOptional(),
  wait: z.boolean().default(false).describe('Stream its status until the copies are held'),
  waitCopies: waitCopies.exactOptional(),
  waitTimeoutMs: waitTimeoutMs.exactOptional(),
}

export const pinDocument = z
  .object({
    cid: z.string(),
    name: z.string(),
    fileName,
    added: z
      .record(z.string(), isoTime)
      .exactOptional()
      .describe('Up to 16 names of which it is a version, each with the time of the newest such version'),
    mode,
    replicationMin: z.number(),
    replicationMax: z.number(),
    allocations: z.array(z.string()).describe('Peer ids; empty on a node that is in no cell'),
    expires: isoTime.nullable(),
    metadata: z.record(z.string(), z.string()),
    origins: z.array(z.string()),
    owner: z.string().describe('Peer id of the node that received the request'),
    priority: z.number(),
    created: isoTime,
    bytes: count.nullable().exactOptional().describe('With `sizes`: the size of its blocks; null if no holder told it'),
    total,
    ...ofTenant,
    names,
    stale: staleMark,
    public: publicMark,
    share: shareMark,
    isForeign: z
      .literal(true)
      .exactOptional()
      .describe('For a single pin: present if this light node may change only its own pins, and this is none'),
    claims: z.array(pinClaim).exactOptional().describe('Absent if only the owner and added names claim it'),
    version,
  })
  .meta({ id: 'PinDocument' })
export type PinDocument = z.output<typeof pinDocument>

export const pinRemovalDocument = pinDocument
  .extend({
    remaining: z.array(pinClaim).exactOptional().describe('The claims that keep it pinned; absent if none do'),
    versions: z
      .array(
        z.object({
          name: z.string(),
          dropped: count,
          now: z.string().nullable().describe('The CID that the name means now'),
        }),
      )
      .exactOptional()
      .describe('The first names that have lost versions'),
  })
  .meta({ id: 'PinRemovalDocument' })
/** The pin as it was before. */
export type PinRemovalDocument = z.output<typeof pinRemovalDocument>

const next = z.string().nullable().describe('Pass this as `after` to get the next page; null on the last page')
export const pinListDocument = z
  .object({
    pins: z.array(pinDocument),
    next,
    stale: staleMark,
    memory: count.exactOptional().describe('With `sizes`, the number of pins of memory, which the list leaves out'),
  })
  .meta({ id: 'PinListDocument' })
export type PinListDocument = z.output<typeof pinListDocument>

export const pinSummary = z
  .object({
    agreed: count.nullable().describe('Pins agreed by the cell; null on a node without a cell'),
    pinned: count.describe('Pins stored completely on this node'),
    underWay: count.describe('Pins that this node is still pinning or unpinning'),
    failed: count,
    isChecking: z
      .literal(true)
      .exactOptional()
      .describe('The pins are being compared with the disk, so `pinned` may still fall'),
    memory: count.exactOptional().describe('Pins of memory on this node, which `agreed` and `pinned` leave out'),
    repair: z
      .boolean()
      .nullable()
      .describe('Whether this node moves copies while it leads its cell; null on a node that is in none'),
  })
  .meta({ id: 'PinSummary' })
/** The pins of a node in its status. */
export type PinSummary = z.output<typeof pinSummary>

/** The status names of IPFS Cluster. */
export const pinStatus = z.enum(PIN_STATUSES)
export type PinStatus = z.output<typeof pinStatus>

const pinReason = z
  .object({
    code: z.enum([
      'waiting',
      'no_providers',
      'dial_failed',
      'fetching',
      'stalled',
      'quota',
      'too_large',
      'unreachable',
      'proof_failed',
      'storage',
      'invalid',
    ]),
    message: z.string(),
    missing: z.string().exactOptional().describe('The block that is waited for'),
    lastBlockSecondsAgo: z.number().exactOptional(),
  })
  .meta({ id: 'PinReason' })
export type PinReason = z.output<typeof pinReason>

const pinProgress = z.object({
  blocks: count,
  bytes: count,
  totalBytes: count.nullable().describe('As far as it is known yet; null before the root is here'),
  bytesPerSecond: z.number(),
})
export type PinProgress = z.output<typeof pinProgress>

const pinCopy = z
  .object({
    peerId: z.string(),
    name: z.string(),
    status: pinStatus,
    reason: pinReason.nullable().describe('A human-readable reason why the copy is not in a final state'),
    attempts: count,
    since: isoTime,
    progress: pinProgress.nullable(),
    bytes: count.exactOptional().describe('The size of its blocks, once the copy is whole'),
    sleeps: z
      .literal(true)
      .exactOptional()
      .describe('Present if the holder may be off; while it is, the status is `remote`'),
    isAway: z.literal(true).exactOptional().describe('Present if the holder has not been connected for some seconds'),
    proven: isoTime.nullable().describe('When the copy last passed an audit; null if it never has'),
  })
  .meta({ id: 'PinCopy' })
export type PinCopy = z.output<typeof pinCopy>

export const pinStatusDocument = z
  .object({
    cid: z.string(),
    name: z.string(),
    fileName,
    isOwn: z.literal(true).exactOptional().describe('This node keeps the pin by itself, and its cell does not know it'),
    replicationMin: z.number(),
    replicationMax: z.number(),
    pinned: count.describe('Copies that are pinned, counting a failure domain once'),
    copies: z.array(pinCopy),
    hosts: z.array(hostedCopy).exactOptional().describe('The copies at other operators; absent if there are none'),
    total,
    ...ofTenant,
    public: publicMark,
    share: shareMark,
    outside: z
      .object({
        state: z.enum(['fetching', 'retrying', 'done', 'failed']),
        by: z.string().describe('The node that fetches'),
        sources: z.array(z.object({ source: z.string(), blocks: count, bytes: count, error: z.string().nullable() })),
        withheld: z.array(z.string()).nullable().describe('Links that no source supplied; null until all are known'),
      })
      .exactOptional()
      .describe('Present if the pin is fetched from outside the mesh'),
    stale: staleMark,
  })
  .meta({ id: 'PinStatusDocument' })
export type PinStatusDocument = z.output<typeof pinStatusDocument>
export const pinStatusListDocument = z
  .object({ statuses: z.array(pinStatusDocument), next, stale: staleMark })
  .meta({ id: 'PinStatusListDocument' })
export type PinStatusListDocument = z.output<typeof pinStatusListDocument>

const repairMove = z
  .object({
    cid: z.string(),
    name: z.string(),
    add: z.array(z.string()),
    drop: z.array(z.string()),
    reason: z.enum(['lost', 'draining', 'below_min', 'above_max', 'everywhere', 'rebalance', 'proof_failed']),
  })
  .meta({ id: 'RepairMove' })
export type RepairMove = z.output<typeof repairMove>
const repairPlan = z.object({
  moves: z.array(repairMove),
  short: z
    .array(z.object({ cid: z.string(), name: z.string(), wants: count, has: count }))
    .describe('Pins that are below their minimum number of copies and have no member to take more'),
  lacking: z
    .array(z.object({ cid: z.string(), name: z.string(), wants: count, has: count }))
    .exactOptional()
    .describe('Further pins whose holders have confirmed fewer copies than the minimum, if there are any'),
  counted: count.exactOptional().describe('The number of pins whose holders were asked, if the cell has more'),
  more: count.describe('Moves beyond those shown'),
  moreShort: count.exactOptional().describe('Short pins beyond those shown, if there are any'),
})
export type RepairPlanDocument = z.output<typeof repairPlan>
export const repairPlanDocument = repairPlan.extend({ names, stale: staleMark }).meta({ id: 'RepairPlanDocument' })

const someClaims = z.array(pinClaim).max(128).exactOptional()

/** The schema of one line of `state export`. */
export const pinExportRow = z
  .strictObject({
    cid: z.string().min(1).max(256),
    name: pinName.exactOptional(),
    mode: mode.exactOptional(),
    ...replication,
    allocations: allocations.exactOptional(),
    expires: anyTime.nullable().exactOptional(),
    metadata: metadata.exactOptional(),
    origins: origins.exactOptional(),
    priority: priority.exactOptional(),
    created: anyTime.exactOptional(),
    owner: someClaims.describe('All claims but those of names; absent if the pin has one ordinary claim'),
    names: someClaims.describe('The claims of followed names. Claims take the place of mode, copies and expiry'),
  })
  .refine(...replicationOrder)
  .meta({ id: 'PinExportRow' })
export type PinExportRow = z.output<typeof pinExportRow>

const pinRefusedRow = z.object({
  type: z.literal('refused'),
  line: count,
  cid: z.string().describe('Empty where the line could not be read'),
  code: z.string(),
  message: z.string(),
})
export type PinRefusedRow = z.output<typeof pinRefusedRow>
const ofLine = { line: count, cid: z.string(), message: z.string() }
export const pinImportRow = z
  .discriminatedUnion('type', [
    pinRefusedRow,
    z.object({ type: z.literal('skipped'), ...ofLine }).describe('The line has expired, and changed nothing'),
    z.object({ type: z.literal('replaced'), ...ofLine }).describe('The line differs from a pin that was there'),
    z.object({ type: z.literal('progress'), imported: count }),
    z.object({
      type: z.literal('end'),
      imported: count,
      refused: count,
      skipped: count.exactOptional(),
      replaced: count.exactOptional().describe('Counted in `imported`, too'),
      indirect: count.exactOptional().describe('Entries of Kubo for what a pin above them keeps; left out'),
    }),
  ])
  .meta({ id: 'PinImportRow' })
export type PinImportRow = z.output<typeof pinImportRow>
export const pinRewrite = z
  .strictObject({
    ...replication,
    allocations: allocations
      .exactOptional()
      .describe('Replaces the allocations in the lines; if empty, pins are allocated afresh'),
  })
  .refine(...replicationOrder)
export type PinRewrite = z.output<typeof pinRewrite>

const pendingPin = z
  .object({ cid: z.string(), reason: z.string() })
  .describe('Only this node has the content. It keeps it until the cell has agreed on the pin and has a copy')

const sharedAs = z
  .object({ cell: z.string(), isReadable: z.boolean().describe('False while the chain has not attested this version') })
  .exactOptional()
  .describe('Present if other cells read it as @CELL/NAME')

/** A pin that has a copy, or one that has none yet; or, with `wait`, each change of what is observed. */
export const addPinRow = z
  .union([
    z.object({
      pin: pinDocument,
      shared: sharedAs,
    }),
    z.object({ pending: pendingPin }),
    z.object({ status: pinStatusDocument, version }),
  ])
  .meta({ id: 'AddPinRow' })
export type AddPinRow = z.output<typeof addPinRow>
