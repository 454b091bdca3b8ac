import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { nothing, peer } from '../../base/http/shapes.ts'
import { KINDS } from './entries.ts'
import { PLACE } from './order.ts'
import {
  fixedDocument,
  historyRow,
  journalHead,
  journalRow,
  memoryDocument,
  orderDocument,
  witnessRow,
  witnessStatus,
} from './schemas.ts'

const MAX_RECORD_BYTES = 2048

/** The maximum is the latest time that a `Date` can hold. */
const time = z.number().int().min(0).max(8.64e15)
const moment = z.string().max(64)
const index = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER)
const whose = peer.exactOptional().describe('Name or peer id of the journal’s node; this node by default')

export const listJournal = defineRoute({
  method: 'GET',
  path: '/api/v1/journal',
  policy: 'read',
  action: 'journal.read',
  summary: 'Lists journal entries, oldest first; the latest entries unless a start is given.',
  params: z.strictObject({
    after: index.exactOptional().describe('Entries after this one'),
    from: time.exactOptional().describe('From this time on, Unix ms'),
    to: time.exactOptional().describe('Up to this time, Unix ms'),
    kind: z
      .enum(KINDS as [string, ...string[]])
      .exactOptional()
      .describe('Only these'),
    limit: z.number().int().min(1).max(10_000).default(100).describe('The maximum number of entries'),
    peer: whose,
    earlier: z
      .boolean()
      .default(false)
      .describe('Search the node’s earlier journals too, unless `after` or `follow` is set'),
    follow: z.boolean().default(false).describe('Keep streaming new entries until the client disconnects'),
  }),
  answers: { rows: journalRow },
  live: { when: 'follow', resume: ({ index }) => ({ after: index }) },
})

const place = z.string().max(160).regex(PLACE, 'is no NODE#INDEX')

export const orderEntries = defineRoute({
  method: 'GET',
  path: '/api/v1/journal/order',
  policy: 'read',
  action: 'journal.read',
  summary: 'Determines which of two entries came first, even across journals.',
  params: z.strictObject({
    first: place.describe('An entry as NODE#INDEX, or as INDEX in the journal of this node'),
    second: place.describe('The other entry'),
  }),
  answers: { document: orderDocument },
})

export const journalStatus = defineRoute({
  method: 'GET',
  path: '/api/v1/journal/head',
  policy: 'read',
  action: 'journal.read',
  summary: 'Returns the head of the journal, signed by this node and its witnesses.',
  params: nothing,
  answers: { document: journalHead },
})

export const renewJournal = defineRoute({
  method: 'POST',
  path: '/api/v1/journal/renew',
  policy: 'admin',
  summary: 'Abandons the journal and starts a new one with a new key.',
  params: nothing,
  answers: { document: journalHead },
})

export const showMemory = defineRoute({
  method: 'GET',
  path: '/api/v1/journal/memory',
  policy: 'read',
  action: 'journal.read',
  summary: 'Returns the state of a node at a past time.',
  params: z.strictObject({ time: time.describe('Unix ms'), peer: whose }),
  answers: { document: memoryDocument },
})

export const takeSnapshot = defineRoute({
  method: 'POST',
  path: '/api/v1/journal/snapshot',
  policy: 'admin',
  action: 'journal.write',
  subject: [],
  summary: 'Records the present state of this node in its journal, and pins it as a block if it can.',
  params: z.strictObject({
    note: z.string().max(300).default('').describe('Text to keep with the state'),
    shareNote: z
      .boolean()
      .default(false)
      .describe('Also put the note into the snapshot’s block, which any member can fetch'),
    record: z
      .record(z.string(), z.unknown())
      .refine(
        (record) => new TextEncoder().encode(JSON.stringify(record)).length <= MAX_RECORD_BYTES,
        `is over ${MAX_RECORD_BYTES} bytes as JSON; add the large part as content, and put its CID into the record`,
      )
      .exactOptional()
      .describe('A JSON object of up to 2 KiB to keep with the state. It stays in the cell'),
  }),
  answers: { document: memoryDocument },
})

export const listSnapshots = defineRoute({
  method: 'GET',
  path: '/api/v1/journal/snapshots',
  policy: 'read',
  action: 'journal.read',
  peers: { from: 'cell', isPreparedLocally: true },
  summary: 'Finds the memories of a node or of the whole cell by time and by words, with their notes and records.',
  params: z.strictObject({
    from: time.default(0).describe('From this time on, Unix ms'),
    to: time.exactOptional().describe('Up to this time, Unix ms'),
    since: moment.exactOptional().describe('As `from`, but spelt as on the command line, such as 7d or 2026-03-01'),
    until: moment.exactOptional().describe('As `to`, and spelt as `since`'),
    peer: whose,
    all: z.boolean().exactOptional().describe('The memories of all nodes of the cell'),
    text: z.string().max(1000).exactOptional().describe('Only those whose note or record has all these words'),
    limit: z.number().int().min(1).max(1_000_000).exactOptional().describe('The most memories; by default all'),
    newestFirst: z.boolean().exactOptional().describe('By default the oldest comes first'),
    after: z
      .string()
      .regex(/^\d{16}-\d{12,16}-\w{1,8}$/, 'is not the cursor of a memory')
      .exactOptional()
      .describe('`cursor` of the last memory of the previous page'),
  }),
  answers: { rows: memoryDocument },
})

export const journalHistory = defineRoute({
  method: 'GET',
  path: '/api/v1/journal/history',
  policy: 'read',
  action: 'journal.read',
  summary: 'Returns coherence over a range of any length, divided into the requested number of intervals.',
  params: z.strictObject({
    from: time.describe('Unix ms'),
    to: time.exactOptional().describe('Unix ms; now by default'),
    points: z.number().int().min(1).max(10_000).default(100).describe('Most stretches'),
    peer: whose,
  }),
  answers: { rows: historyRow },
})

export const proveEntry = defineRoute({
  method: 'GET',
  path: '/api/v1/journal/prove',
  policy: 'read',
  action: 'journal.read',
  summary: 'An entry with the proof that it is in the journal (C2SP tlog-proof).',
  params: z.strictObject({
    index: index.describe('Of the entry'),
    time: time.exactOptional().describe('The time of an entry of an earlier journal, Unix ms'),
    size: index
      .exactOptional()
      .describe('Size of the head to prove against; by default a head that witnesses have signed'),
  }),
  answers: { bytes: ['text/plain; charset=utf-8'] },
})

export const fixedBy = defineRoute({
  method: 'GET',
  path: '/api/v1/journal/fixed',
  policy: 'read',
  action: 'journal.read',
  summary: 'Returns the first epoch that anchors the entry through a report of this node.',
  params: z.strictObject({ index: index.describe('Of the entry') }),
  answers: { document: fixedDocument },
})

export const listWitnessed = defineRoute({
  method: 'GET',
  path: '/api/v1/witness',
  policy: 'read',
  action: 'journal.read',
  summary: 'Lists the journals that this witness follows; rewritten journals come first.',
  params: nothing,
  answers: { rows: witnessRow },
})

export const showWitnessStatus = defineRoute({
  method: 'GET',
  path: '/api/v1/witness/status',
  policy: 'read',
  action: 'journal.read',
  summary: 'Checks what this node has written since its last observation, and returns its layers and its uptime.',
  params: nothing,
  answers: { document: witnessStatus },
})

/** Serves the log where transparency log tools expect it. They take `URL/tlog/PEER` as the log's prefix. */
export const readTlog = defineRoute({
  method: 'GET',
  path: '/tlog/*',
  policy: 'read',
  action: 'journal.read',
  summary: 'Serves the checkpoint, tiles and entries of a journal in the C2SP tlog-tiles layout.',
  params: z.strictObject({ rest: z.string().max(256).describe('PEER/checkpoint, PEER/tile/…') }),
  answers: { bytes: ['application/octet-stream', 'text/plain; charset=utf-8'] },
})
