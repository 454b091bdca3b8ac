import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { count, isoTime, nothing } from '../../base/http/shapes.ts'
import { cellName } from '../../files/pins/index.ts'
import { memoryDocument } from '../journal/index.ts'

/** A light node that floods its journal must not push the memory of others out at once. Its rest waits for later rounds. */
export const SITE_ROUND_BYTES = 16_777_216

const state = memoryDocument.omit({
  index: true,
  note: true,
  record: true,
  isTextMissing: true,
  node: true,
  cursor: true,
  origin: true,
  cid: true,
  isPinned: true,
  reason: true,
})
const key = z.string().max(4096).describe('A recovery key')
const verified = z
  .enum(['all', 'checkpoint', 'nothing'])
  .describe(
    '`all`: the node of the origin has signed what is shown. `checkpoint`: no key fits, so the phases are unproved',
  )
const writer = { origin: z.string(), name: z.string().describe('The name that the block gives its node') }

const memoryContent = state
  .extend({
    ...writer,
    name: z.string().describe('For a snapshot, the signer’s name as this node knows it, or its peer id'),
    index: count,
    note: z.string(),
    isForgotten: z.literal(true).describe('The cell has erased the note and the record of this snapshot'),
  })
  .partial()
  .extend({
    cid: z.string(),
    signers: z
      .record(z.string(), z.string().nullable())
      .describe('By peer id, the name under which this node knows each signer, or null'),
    kind: z.enum(['snapshot', 'stretch', 'root']),
    verified,
    stretches: z.array(
      z.object({
        cid: z.string(),
        ...writer,
        from: isoTime,
        to: isoTime,
        phases: count,
        verified,
        state: state.nullable(),
      }),
    ),
  })
  .meta({ id: 'MemoryContent' })
export type MemoryContent = z.output<typeof memoryContent>

const span = { from: isoTime.nullable(), to: isoTime.nullable(), stretches: count, bytes: count }
export const MAX_LISTED_SNAPSHOTS = 20

const keptMemory = z
  .object({
    isOn: z.boolean().describe('Whether the full nodes seal their journals'),
    beginsAfter: isoTime.exactOptional().describe('When a new cell begins to seal; only its founder knows'),
    keepSeconds: z.number().nullable().describe('Null follows journal.keep_s, and 0 sets no limit'),
    spaceBytes: count.nullable(),
    hosts: z.array(z.string()),
    hasRecoveryKey: z.boolean(),
    recoveryKeys: count.describe('How many recovery keys open the memory'),
    waiting: z
      .array(z.string())
      .exactOptional()
      .describe('After a sealing, the light nodes whose older entries wait for the next one'),
    snapshots: z
      .array(
        z.object({
          cid: z.string(),
          created: isoTime,
          name: z.string().exactOptional().describe('The node that took it'),
          note: z.string().exactOptional(),
        }),
      )
      .exactOptional()
      .describe(`The newest ${MAX_LISTED_SNAPSHOTS} pinned snapshots, in the list of the memory`),
    moreSnapshots: count.exactOptional().describe('How many older ones `snapshots` leaves out'),
    ...span,
    roots: z.array(
      z.object({
        cid: z.string(),
        state: z.enum(['open', 'locked', 'unreadable']).describe('`locked`: no key of this cell fits'),
        ...span,
        heldAt: z.array(z.string()).describe('The hosts that have confirmed their copy'),
      }),
    ),
  })
  .meta({ id: 'KeptMemory' })
export type KeptMemory = z.output<typeof keptMemory>

export const listMemory = defineRoute({
  method: 'GET',
  path: '/api/v1/memory',
  policy: 'read',
  action: 'journal.read',
  peers: { from: 'cell' },
  summary: 'Lists the pinned roots of the cell’s memory, with its settings.',
  params: nothing,
  answers: { document: keptMemory },
})

export const readMemory = defineRoute({
  method: 'POST',
  path: '/api/v1/memory/read',
  policy: 'read',
  action: 'journal.read',
  summary: 'Reads a snapshot, a stretch or a root of memory, and says what it could verify.',
  params: z.strictObject({
    cid: z.string().max(256),
    at: z
      .number()
      .int()
      .min(0)
      .max(8.64e15)
      .exactOptional()
      .describe('Show the phases of this time instead of the last, Unix ms'),
    key: key.exactOptional(),
  }),
  answers: { document: memoryContent },
})

export const keepMemory = defineRoute({
  method: 'POST',
  path: '/api/v1/memory/keep',
  policy: 'admin',
  subject: ['off', 'keepSeconds', 'spaceBytes', 'with', 'revokeOthers'],
  summary: 'Has the full nodes seal their journals daily, beginning now. An absent setting stays as it is.',
  params: z.strictObject({
    off: z.boolean().default(false).describe('Stop sealing the journals'),
    keepSeconds: z.number().min(0).max(3_155_760_000).exactOptional().describe('0 sets no limit'),
    spaceBytes: z.number().int().min(1).exactOptional(),
    with: z.array(cellName).max(16).exactOptional().describe('All cells that are to keep a copy'),
    recipient: z
      .string()
      .regex(/^[0-9a-f]{64}$/)
      .exactOptional()
      .describe('The public X25519 key of a recovery key. Earlier keys go on working'),
    revokeOthers: z.boolean().exactOptional().describe('Make `recipient` the only recovery key'),
  }),
  answers: { document: keptMemory },
})

export const sealMemory = defineRoute({
  method: 'POST',
  path: '/api/v1/memory/seal',
  policy: 'admin',
  summary: 'Seals now what the journals on this node have beyond the pinned stretches.',
  params: nothing,
  answers: { document: keptMemory },
})

export const recoverMemory = defineRoute({
  method: 'POST',
  path: '/api/v1/memory/recover',
  policy: 'admin',
  subject: [],
  summary: 'Fetches, verifies and pins the memory that a recovery key opens.',
  params: z.strictObject({ key }),
  answers: {
    document: z.object({
      stretches: count,
      snapshots: count.describe('How many snapshots from the hosts this cell now pins'),
      nodes: z.array(z.string()),
      problems: z.array(z.string()).describe('What was not recovered, and why'),
      reason: z.string().nullable().describe('Why it is only on this node; null if it is pinned'),
      silent: z.array(z.string()).describe('The cells that did not answer'),
    }),
  },
})

export const forgetMemory = defineRoute({
  method: 'POST',
  path: '/api/v1/memory/forget',
  policy: 'admin',
  action: 'memory.forget',
  // A light node with the default rights may forget its own memories, so the handler demands the action.
  orActions: ['pin.own'],
  resources: () => [],
  peers: { from: 'cell', need: ['memory.forget', 'pin.own'], isRepeatable: true },
  subject: ['cid'],
  summary: 'Erases the note and the record of a memory from every node of the cell, and unpins its snapshot.',
  params: z.strictObject({
    cid: z.string().max(256).describe('The CID of a snapshot'),
    dryRun: z.boolean().default(false).describe('Only say what would happen'),
  }),
  answers: {
    document: z.object({
      cid: z.string(),
      time: isoTime,
      kept: z
        .array(z.enum(['journal', 'block']))
        .describe(
          'Where its text cannot be erased, besides backups: in a journal of an earlier release, or in its block',
        ),
      waiting: z.array(z.string()).describe('The nodes that are away, and erase it when they return'),
    }),
  },
})
