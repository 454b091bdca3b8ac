import { z } from 'zod'
import { peerIdSchema } from '../../../../consensus/cell-state/index.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'

export const openForRecovery = definePeerRoute({
  name: 'folder-home/recover',
  from: 'mesh',
  isRepeatable: true,
  waitMs: 60_000,
  maxBytes: 1024,
  summary: 'Lets a node that proves a recovery key fetch the hosted folders of that key.',
  params: z.strictObject({ key: bytes(32), signature: bytes(64), further: peerIdSchema, tag: bytes(32) }),
  answers: { document: z.null() },
})
