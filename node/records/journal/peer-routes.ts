// The rules of witnesses and stretches are in protocols/journal/spec.md.
import { z } from 'zod'
import {
  MAX_CHECKPOINT_CHARS,
  MAX_ENTRY_BYTES,
  MAX_STRETCHES,
  stretchCodec,
  stretchData,
  stretchLabel,
} from '../../../protocols/journal/stretches.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'
import { memoryKey, saltedRemark } from './remarks/format.ts'

/** The entries of one answer, which are a bundle of tlog-tiles. */
export const MAX_ENTRIES = 256

const size = z.int().min(0)
const checkpoint = z.string().max(MAX_CHECKPOINT_CHARS)
const entries = z.array(bytes(1, MAX_ENTRY_BYTES)).max(MAX_ENTRIES)

const ofJournals = { from: 'mesh', need: ['journal.read'], needToAnswer: 'everybody', isRepeatable: true } as const
const ofFollowers = {
  ...ofJournals,
  atOnce: 4,
  silenceMs: 10_000,
  waitMs: 20_000,
  maxBytes: MAX_CHECKPOINT_CHARS + 1024,
  maxAnswerBytes: MAX_ENTRIES * (MAX_ENTRY_BYTES + 4) + MAX_CHECKPOINT_CHARS + 1024,
} as const

export const readHead = definePeerRoute({
  ...ofFollowers,
  name: 'journal/head',
  summary:
    'Returns the signed head. The cell also gets the entries after `from`, and witnesses of other cells a proof that the head extends `root`.',
  params: z.strictObject({ size: size.optional(), from: size.optional(), root: bytes(32).optional() }),
  answers: {
    document: z.strictObject({
      checkpoint,
      entries: entries.optional(),
      proof: z.array(bytes(32)).max(128).optional(),
    }),
  },
})

export const readEntries = definePeerRoute({
  ...ofFollowers,
  name: 'journal/entries',
  summary: 'Returns entries, or the hashes of pruned ones, to the cell, except for its relays.',
  params: z.strictObject({ from: size, count: z.int().min(1).max(MAX_ENTRIES) }),
  answers: { document: z.strictObject({ entries, hashes: z.array(bytes(32)).max(MAX_ENTRIES).optional() }) },
})

export const addCosignature = definePeerRoute({
  ...ofFollowers,
  name: 'journal/cosigned',
  summary: 'Takes the signature of a witness that has checked the journal up to a size.',
  params: z.strictObject({ size, signature: z.string().max(1024) }),
  answers: { document: z.null() },
})

export const showKnownHead = definePeerRoute({
  ...ofFollowers,
  name: 'journal/known',
  summary: 'Takes a head that this node has signed, and that its journal does not reach or contradicts.',
  params: z.strictObject({ checkpoint }),
  answers: { document: z.null() },
})

const { name, times } = stretchLabel.shape

export const listStretches = definePeerRoute({
  ...ofJournals,
  name: 'journal/stretches',
  maxAnswerBytes: 16_777_216,
  summary:
    'Lists the stretches that the caller may read: its own, and for the cell, except for its relays, also others.',
  params: z.strictObject({
    about: z.strictObject({ peerId: z.string().max(128), name: name.optional(), times }).nullable(),
  }),
  answers: { document: z.array(stretchLabel.extend({ isLive: z.boolean() })).max(MAX_STRETCHES) },
})

export const readStretch = definePeerRoute({
  ...ofJournals,
  name: 'journal/stretch',
  maxAnswerBytes: stretchCodec.maxBytes,
  summary: 'Returns one of those stretches.',
  params: z.strictObject({ label: stretchLabel }),
  answers: { document: stretchData },
})

export const takeJournals = definePeerRoute({
  name: 'journal/take',
  from: 'full nodes of the cell',
  isRepeatable: true,
  summary: 'Copies the journals that only the caller has, and says after at most 20 s whether that is done.',
  params: z.strictObject({}),
  answers: { document: z.boolean() },
})

export const MAX_REMARKS = 128
const keys = z.strictObject({ keys: z.array(memoryKey).max(MAX_REMARKS) })

export const readRemarks = definePeerRoute({
  ...ofJournals,
  name: 'journal/remarks',
  silenceMs: 10_000,
  summary: 'Returns the notes and records of memories to the cell, except for its relays.',
  params: keys,
  answers: { document: z.array(z.union([saltedRemark, z.literal('forgotten'), z.null()])).max(MAX_REMARKS) },
})

export const forgetRemarks = definePeerRoute({
  name: 'journal/forget',
  from: 'full nodes of the cell',
  needToAnswer: 'everybody',
  isRepeatable: true,
  summary: 'Erases the notes and records of those memories on this node that its cell has forgotten.',
  params: keys,
  answers: { document: z.null() },
})
