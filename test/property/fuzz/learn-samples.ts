import { planCodec, postCodec } from '../../../node/extras/compute/learn/formats.ts'
import { planOf } from '../../helpers/compute/learning.ts'

const { plan, id } = planOf()
const key = new Uint8Array(32).fill(7)

export const LEARN_SAMPLES = {
  'learn plan': planCodec.encode(plan),
  'learn post': postCodec.encode({ model: id, body: key, signer: key, signature: new Uint8Array(64).fill(8) }),
}
