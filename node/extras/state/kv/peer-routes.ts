import { z } from 'zod'
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../../../../consensus/kv/index.ts'
import { MAX_PATH } from '../../../../consensus/light/state-entry.ts'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import { BYTES_TYPE } from '../../../base/http/route.ts'
import { MAX_ANSWER_BYTES } from './responses.ts'

const MAX_BODY_BYTES = 1_638_400
const MAX_PROOF_BYTES = 6_291_456
const need = ['kv.read', 'kv.write']

/**
 * `body` is a call of `types.ts` in dag-cbor, and each chunk is one answer. The caller has checked the rights of its own
 * client, and `subject` is that of the client's token, which owns leases.
 */
const ofLightNode = {
  from: 'cell',
  need,
  maxBytes: MAX_BODY_BYTES + 1024,
  maxAnswerBytes: 2 * MAX_ANSWER_BYTES,
  atOnce: 240,
  params: z.strictObject({ body: bytes(1, MAX_BODY_BYTES), subject: z.string().min(1).max(256).optional() }),
  answers: { bytes: [BYTES_TYPE] },
} as const

export const readKeys = definePeerRoute({
  ...ofLightNode,
  name: 'kv/read',
  isRepeatable: true,
  summary: 'Reads or watches keys and leases.',
})

export const writeKeys = definePeerRoute({ ...ofLightNode, name: 'kv/write', summary: 'Changes keys and leases.' })

export const proveKey = definePeerRoute({
  name: 'kv/prove',
  from: 'mesh',
  need,
  isRepeatable: true,
  atOnce: 8,
  waitMs: 10_000,
  maxAnswerBytes: MAX_PROOF_BYTES,
  summary: 'Proves a key under `shared/`, or its absence, in a state that the cell has attested.',
  params: z.strictObject({ key: bytes(0, MAX_KEY_BYTES + 1), root: bytes(36) }),
  answers: {
    document: z.strictObject({
      path: z.array(bytes(1, MAX_PROOF_BYTES)).max(MAX_PATH),
      value: bytes(0, MAX_VALUE_BYTES),
    }),
  },
})
