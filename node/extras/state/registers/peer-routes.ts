import { z } from 'zod'
import { definition, id, MAX_ASKED, MAX_ENTRY_BYTES, MAX_LISTED_IDS } from '../../../../protocols/registers/index.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'

/** A node that pulls from a replica takes over its writes, so only a limited member that may write is asked. */
const ofReplicas = {
  from: 'mesh',
  need: ['reg.read', 'reg.write'],
  needToAnswer: ['reg.write'],
  isRepeatable: true,
  atOnce: 4,
  silenceMs: 10_000,
  waitMs: 60_000,
  maxAnswerBytes: MAX_ENTRY_BYTES + 64,
} as const

export const listSpaces = definePeerRoute({
  ...ofReplicas,
  name: 'registers/spaces',
  summary: 'Lists the spaces that the caller may read, each with the digest of its entries.',
  params: z.strictObject({}),
  answers: { rows: z.strictObject({ definition, digest: bytes(0, 16) }) },
})

export const compareSpace = definePeerRoute({
  ...ofReplicas,
  name: 'registers/compare',
  summary: 'Gives the ids below each prefix of a space’s hash tree, or the digests of its children.',
  params: z.strictObject({ space: id, prefixes: z.array(z.string().regex(/^[0-9a-f]{0,3}$/)).max(MAX_ASKED) }),
  answers: {
    rows: z.union([
      z.strictObject({ ids: z.array(id).max(MAX_LISTED_IDS) }),
      z.strictObject({ digests: z.array(bytes(0, 16)).length(16) }),
    ]),
  },
})

export const fetchEntries = definePeerRoute({
  ...ofReplicas,
  name: 'registers/fetch',
  summary: 'Returns those of the entries that the replica still holds.',
  params: z.strictObject({ space: id, ids: z.array(id).max(MAX_ASKED) }),
  answers: { rows: bytes(1, MAX_ENTRY_BYTES) },
})

export const fetchRemovals = definePeerRoute({
  ...ofReplicas,
  name: 'registers/removals',
  summary: 'Returns the removals of these spaces from a generation on. Each space is named by its first id.',
  params: z.strictObject({ spaces: z.array(z.tuple([id, z.int().min(0)])).max(MAX_ASKED) }),
  answers: { rows: bytes(1, MAX_ENTRY_BYTES) },
})
