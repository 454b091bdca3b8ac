import type { Ed25519PrivateKey } from '@libp2p/interface'
import { postCodec, type Post } from './formats.ts'
import { encode } from '../../../../protocols/shared/dag-cbor.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { sign, verify } from '../../../../protocols/shared/signature.ts'

const DOMAIN = 'kairos/learn/post/1'

/** The place of a post. In round 0, `model` is the CID of the plan. */
export interface Slot {
  plan: string
  round: number
  model: string
}

const signedOf = ({ plan, round, model }: Slot, body: Uint8Array) => encode([plan, round, model, sha256(body)])

export async function writePost(key: Ed25519PrivateKey, slot: Slot, body: Uint8Array): Promise<Uint8Array> {
  const signature = await sign(key, DOMAIN, signedOf(slot, body))
  return postCodec.encode({ model: slot.model, body, signer: key.publicKey.raw, signature })
}

interface Expected extends Slot {
  cell: string
  signer: Uint8Array
  length: number
}

/** @throws {CodedError} E_PLAN_ENDED, because a participant never replaces a post */
export function readPost(bytes: Uint8Array, expected: Expected): Post {
  const refuse = (fault: string) =>
    new CodedError('E_PLAN_ENDED', `the message of ${expected.cell} in round ${expected.round} ${fault}`)
  let post: Post
  try {
    post = postCodec.decode(bytes)
  } catch {
    throw refuse('is malformed')
  }
  if (post.body.length !== expected.length) throw refuse('has the wrong length')
  if (!verify(expected.signer, DOMAIN, signedOf({ ...expected, model: post.model }, post.body), post.signature))
    throw refuse('is not signed for this round')
  if (post.model !== expected.model) throw refuse('belongs to another model')
  return { ...post, signer: expected.signer }
}
