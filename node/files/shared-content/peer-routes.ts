import { CID } from 'multiformats/cid'
import { z } from 'zod'
import { pinCidSchema } from '../../../consensus/cell-state/index.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'

export const MAX_ASKED_BLOCKS = 128
export const MAX_SOUGHT_BLOCKS = 4096

const link = z.custom<CID>((one) => CID.asCID(one) !== null)

export const listGuards = definePeerRoute({
  name: 'shared-content/guards',
  from: 'cell',
  need: ['content.read'],
  isRepeatable: true,
  summary: 'Tells a light node which features keep some blocks, so that it can hold its own readers to their rights.',
  params: z.strictObject({ blocks: z.array(link).max(MAX_ASKED_BLOCKS) }),
  answers: { document: z.array(z.array(z.string())) },
})

export const noteUnchecked = definePeerRoute({
  name: 'shared-content/unchecked',
  from: 'cell',
  need: ['pin.write'],
  summary: 'Records that a light node is about to pin a root for a token, and could not read all its links.',
  params: z.strictObject({ key: pinCidSchema }),
  answers: { document: z.null() },
})

export const findPinned = definePeerRoute({
  name: 'shared-content/pinned',
  from: 'full nodes of the cell',
  isRepeatable: true,
  maxBytes: 1_048_576,
  summary: 'Tells which of some blocks lie in a pin of this node, other than that of a root which is to be shared.',
  params: z.strictObject({ root: link, blocks: z.array(link).max(MAX_SOUGHT_BLOCKS) }),
  answers: { document: z.array(z.boolean()) },
})
