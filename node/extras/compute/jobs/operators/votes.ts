// The checker counts one vote for each cell, if it matches its commitment and a full node of that cell has signed it.
import { createHash } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { sign, verify } from '../../../../../protocols/shared/signature.ts'

const VOTE_DOMAIN = 'kairos/job-vote/1'

/** A cell's statement that a job has this result. */
export interface Vote {
  mesh: string
  job: string
  cell: string
  result: string
}

const bodyOf = ({ mesh, job, cell, result }: Vote): Uint8Array => dagCbor.encode([mesh, job, cell, result])

/** The hash covers the cell's name, so that one cell cannot repeat the commitment of another. */
export const commitmentOf = (vote: Vote, salt: Uint8Array): Uint8Array =>
  createHash('sha256').update(salt).update(bodyOf(vote)).digest()

export const signVote = (key: Ed25519PrivateKey, vote: Vote): Promise<Uint8Array> =>
  sign(key, VOTE_DOMAIN, bodyOf(vote))

type Proof = Record<'commitment' | 'salt' | 'signature' | 'publicKey', Uint8Array>

/** Says why a revealed vote does not count, or returns undefined if it does. */
export function faultOfVote(vote: Vote, { commitment, salt, signature, publicKey }: Proof): string | undefined {
  if (!Buffer.from(commitment).equals(commitmentOf(vote, salt))) return 'its result is not the one it committed to'
  return verify(publicKey, VOTE_DOMAIN, bodyOf(vote), signature) ? undefined : 'its signature is wrong'
}
