// Each route is answered by the method of `Trustee` that has its name.
import { z } from 'zod'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import { id, shortName } from '../learn/index.ts'
import * as formats from './formats.ts'

const LIMITS = { isRepeatable: true, maxBytes: 20_000, maxAnswerBytes: 40_000 } as const
const FROM_OPENER = { ...LIMITS, from: 'full nodes' } as const
const FROM_CONTRIBUTOR = { ...LIMITS, from: 'mesh', need: ['tally.add'] } as const
const receipt = bytes(64).nullable()

export const share = definePeerRoute({
  ...FROM_OPENER,
  name: 'tally/share',
  summary: 'Returns this trustee’s share of the key of a tally that the caller opens.',
  params: z.strictObject({ draft: formats.draft }),
  answers: { document: formats.share },
})

export const seal = definePeerRoute({
  ...FROM_OPENER,
  name: 'tally/seal',
  summary: 'Checks and keeps the shares of all trustees, which only the opener may send.',
  params: z.strictObject({ tally: formats.tally }),
  answers: { document: z.null() },
})

export const find = definePeerRoute({
  ...FROM_CONTRIBUTOR,
  name: 'tally/find',
  summary: 'Returns a tally that this node has opened, or null.',
  params: z.strictObject({ name: shortName }),
  answers: { document: formats.tally.nullable() },
})

export const add = definePeerRoute({
  ...FROM_CONTRIBUTOR,
  name: 'tally/add',
  summary: 'Takes a contribution from its author, or from the opener. The opener answers with its receipt.',
  params: z.strictObject({ id, contribution: formats.contribution, receipt }),
  answers: { document: receipt },
})

export const holdings = definePeerRoute({
  ...FROM_OPENER,
  name: 'tally/holdings',
  summary: 'Lists the contributors for the opener, if this trustee would decrypt their sum.',
  params: z.strictObject({ id }),
  answers: { document: z.array(bytes(32)).max(formats.MAX_CONTRIBUTIONS) },
})

export const decrypt = definePeerRoute({
  ...FROM_OPENER,
  name: 'tally/decrypt',
  summary: 'Gives the opener this trustee’s part of the decryption of the one sum.',
  params: z.strictObject({ id, sum: bytes(32) }),
  answers: { document: formats.decryption },
})
