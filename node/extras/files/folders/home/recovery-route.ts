import { z } from 'zod'
import { peerIdSchema } from '../../../../../consensus/cell-state/index.ts'
import { bytes } from '../../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../../base/http/peer-route.ts'
import { MAX_KEPT_VERSIONS, requests } from './schemas.ts'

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

export const openForMove = definePeerRoute({
  name: 'folder-home/kept',
  from: 'mesh',
  isRepeatable: true,
  waitMs: 60_000,
  maxBytes: 1024,
  summary: 'Lets an owner of a hosted folder whose home cell has left fetch it, and returns its newest versions.',
  params: requests.head,
  answers: { document: z.array(z.string().max(128)).max(MAX_KEPT_VERSIONS) },
})
