import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, nothing } from '../../../base/http/shapes.ts'

/** In any script, a query of this length fits into the first line of a request. */
export const queryText = z.string().max(1500).default('')

const KINDS = ['file', 'directory', 'pin', 'name', 'glyph', 'event'] as const
export type Kind = (typeof KINDS)[number]

const time = z.number().int().min(0).max(8.64e15)

const hit = z
  .object({
    id: z.string().describe('The same in every search and on every node, for as long as the address is the same'),
    kind: z.enum(KINDS).describe('`pin` stands for pinned content that is neither a file nor a directory'),
    address: z.string().describe('CID[/path], @NAME[/path], folder:NAME[/path] or journal:INDEX'),
    name: z.string(),
    place: z
      .object({
        kind: z.enum(['pin', 'folder', 'names', 'glyphs', 'journal']),
        id: z.string().describe('The CID or @NAME of a pin, the id of a folder, or else the kind'),
        name: z.string(),
      })
      .describe('What holds the hit'),
    path: z.string().describe('Within a pin or a folder; empty for its top and in other places'),
    cid: z.string().nullable().describe('Null for events and in private folders'),
    size: count.nullable().describe('Bytes of a file, if they are known'),
    time: isoTime.nullable().describe('When it was pinned, changed or recorded'),
    score: z.number().describe('From 0 to 1; comparable only within one answer'),
    matched: z.array(z.enum(['name', 'text', 'meaning'])),
    snippet: z.string().describe('Plain text on one line'),
    marks: z
      .array(z.tuple([count, count]))
      .describe('Start and end of each found word in the snippet, in UTF-16 units'),
  })
  .meta({ id: 'SearchHit' })
export type Hit = z.output<typeof hit>

const searchDocument = z
  .object({
    hits: z.array(hit).describe('The best first'),
    more: z.boolean().describe('Whether a higher offset gives further hits'),
    searched: count.describe('Items that the caller may read and that pass the filters'),
    skipped: count.describe('Files among them of which only the name was searched'),
    complete: z.boolean().describe('False while something that the caller may read is still being indexed'),
    corrected: z
      .boolean()
      .describe('Whether no word matched, so that the hits have words that differ by one typing mistake'),
    meaning: z.boolean().describe('Whether an embedding model took part'),
    notice: z.string().nullable().describe('What limits this search, and the remedy'),
  })
  .meta({ id: 'SearchDocument' })
export type SearchDocument = z.output<typeof searchDocument>

export const findContent = defineRoute({
  method: 'GET',
  path: '/api/v1/search',
  policy: 'read',
  action: 'search.read',
  // A policy that closes one area must not refuse the whole search. Each item needs the rights of its own kind.
  resources: () => [],
  takesNoPrefix: true,
  summary: 'Searches the names, files, glyphs and journal events that the caller may read.',
  params: z.strictObject({
    query: queryText.describe('Plain text, without syntax; if empty, the newest items are listed'),
    kind: z
      .array(z.enum(KINDS))
      .max(16)
      .exactOptional()
      .describe(`Only these kinds: ${KINDS.join(', ')}`),
    within: z.string().min(1).max(4096).exactOptional().describe('Only at or below this address'),
    from: time.exactOptional().describe('From this time on, Unix ms'),
    to: time.exactOptional().describe('Up to this time, Unix ms'),
    limit: z.number().int().min(1).max(500).default(10).describe('The maximum number of hits'),
    offset: z.number().int().min(0).max(10_000).default(0).describe('How many hits to leave out at the start'),
    words: z.boolean().default(false).describe('Search only words, even if the cell has an embedding model'),
    wait: z.boolean().default(false).describe('Answer only when the index is complete'),
  }),
  answers: { document: searchDocument },
})

const indexDocument = z
  .object({
    state: z.enum(['none', 'indexing', 'ready', 'full', 'failed']).describe('There is none before the first search'),
    reason: z.string().nullable().describe('Why indexing has failed'),
    items: count,
    passages: count,
    maxPassages: count,
    bytes: count.describe('Size on the disk'),
    skipped: z
      .object({ binary: count, encrypted: count, huge: count, malformed: count, unavailable: count })
      .describe('Files of which only the name is indexed, by reason'),
    model: z.string().nullable().describe('The embedding model'),
    embedded: count.describe('Passages that have a vector of this model'),
    notice: z.string().nullable().describe('Why meaning is not searched, and the remedy'),
    isNoticeOnFolders: z.boolean().exactOptional().describe('The notice concerns only private folders'),
  })
  .meta({ id: 'SearchIndexDocument' })
export type IndexDocument = z.output<typeof indexDocument>

export const showSearchIndex = defineRoute({
  method: 'GET',
  path: '/api/v1/search/index',
  policy: 'read',
  summary: 'Returns the state and size of this node’s search index.',
  params: nothing,
  answers: { document: indexDocument },
})

export const deleteSearchIndex = defineRoute({
  method: 'DELETE',
  path: '/api/v1/search/index',
  policy: 'admin',
  subject: [],
  summary: 'Deletes this node’s search index. The next search builds it again.',
  params: nothing,
  answers: { document: z.object({ freedBytes: count }).meta({ id: 'SearchIndexRemoval' }) },
})
