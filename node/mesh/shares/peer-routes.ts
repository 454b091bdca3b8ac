import { z } from 'zod'
import { cellSchema } from '../../../protocols/admission/names.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'
import { MAX_CELLS } from './commands.ts'

/** The kinds of things that a light node can have without its cell. */
const kind = z.enum(['signal', 'space'])
export type LocalKind = z.output<typeof kind>

const name = z.string().regex(/^[\x21-\x7e]{1,128}$/)
const cells = z.array(cellSchema).max(MAX_CELLS)

export const readAudiences = definePeerRoute({
  name: 'shares/audiences',
  from: 'cell',
  need: 'everybody',
  isRepeatable: true,
  summary: 'Returns the audience of each of these signals or spaces.',
  params: z.strictObject({ kind, names: z.array(name).max(64) }),
  answers: { document: z.array(z.array(cellSchema).max(2 * MAX_CELLS)).max(64) },
})

export const setAudience = definePeerRoute({
  name: 'shares/set',
  from: 'cell',
  need: ['share.write'],
  summary: 'Records the audience of a signal or a space.',
  params: z.strictObject({ kind, name, audience: cells }),
  answers: { document: z.null() },
})

export const MAX_OFFERS = 1024

const offerList = z.object({
  offers: z
    .array(
      z.object({
        kind: z.string().regex(/^[a-z]{1,16}$/),
        name: z.string().regex(/^[\x21-\x7e]{1,239}$/),
        label: z.string().max(256).exactOptional(),
        isWritable: z.literal(true).exactOptional(),
      }),
    )
    .max(MAX_OFFERS),
  isPartial: z.boolean(),
})
export type OfferList = z.output<typeof offerList>

const MAX_LIST_BYTES = 1_572_864

export const listOffers = definePeerRoute({
  name: 'shares/offers',
  from: 'full nodes',
  isRepeatable: true,
  summary: 'Lists the first things that this cell shares with the caller’s cell.',
  params: z.strictObject({}),
  maxAnswerBytes: MAX_LIST_BYTES,
  answers: { document: offerList },
})

export const tellOffers = definePeerRoute({
  name: 'shares/tell',
  from: 'full nodes',
  atOnce: 1,
  summary: 'Tells this node what the caller’s cell shares with its cell now.',
  params: z.strictObject(offerList.shape),
  maxBytes: MAX_LIST_BYTES,
  answers: { document: z.null() },
})
