import { learnCodecs } from '../../../protocols/learn/index.ts'
import { planOf } from '../../helpers/compute/learning.ts'

const { plan, id } = planOf()
const key = new Uint8Array(32).fill(7)
const proof = { challenge: key, responses: [key] }
const signed = { signer: key, signature: new Uint8Array(64).fill(8) }
const share = { key, proof, ...signed }
const draft = { mesh: 'mesh', name: 'a', nonce: plan.nonce, counters: ['a'], trustees: ['a', 'b'], expiresMs: 1 }

const VALUES = {
  'call frame': { type: 'part', bytes: key },
  'learn request': { type: 'get', plan: id, round: 1 },
  'learn plan': plan,
  'learn post': { model: id, body: key, ...signed },
  'tally request': { type: 'add', id, contribution: { a: [key], b: [key], proof, ...signed }, receipt: null },
  'tally share': share,
  tally: { draft, shares: [share, share] },
  'tally decryption': { parts: [key], proof },
  'tally holdings': { signers: [key], direct: 1 },
}

export const LEARN_SAMPLES = Object.fromEntries(learnCodecs.map(({ name, encode }) => [name, encode(VALUES[name])]))
