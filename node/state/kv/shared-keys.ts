import { hash } from 'node:crypto'
import { z } from 'zod'
import * as kv from '../../../consensus/kv/index.ts'
import { entryIn, MAX_PATH } from '../../../consensus/light/state-entry.ts'
import { askKeys } from '../../../protocols/kv/index.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { decodeBounded, defineCodec } from '../../../protocols/shared/codec.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import type { PeerNode } from '../../mesh/membership/index.ts'
import { checkRange, encodeRequest, kvError } from './check.ts'
import { fullNodesOf, openKeyStream } from './peers.ts'
import { Responder } from './responses.ts'

const MAX_PROOF_BYTES = 6_291_456
const TIMEOUT_MS = 10_000

const proofSchema = z.strictObject({
  path: z.array(bytes(1, MAX_PROOF_BYTES)).max(MAX_PATH),
  value: bytes(0, kv.MAX_VALUE_BYTES),
})
type Proof = z.infer<typeof proofSchema>
const proofCodec = defineCodec('proof of a key', MAX_PROOF_BYTES, proofSchema)

interface Question {
  key: Uint8Array
  /** Of a state that the cell has attested. */
  root: Uint8Array
}

function entryName(key: Uint8Array): string {
  checkRange({ key })
  if (keyOf(key).startsWith(kv.SHARED_PREFIX)) return kv.sharedKeys.keyOf(kv.sharedName(keyOf(key)))
  throw new CodedError('E_INVALID_INPUT', `other cells can read only the keys that begin with ${kv.SHARED_PREFIX}`)
}

function provedEntry({ key, root }: Question, path: readonly Uint8Array[]) {
  const entry = entryIn(root, entryName(key), path)
  return entry && kv.sharedSchema.parse(decodeBounded('shared key', entry))
}

/** Proves what a shared key was in an attested state. If the key has changed since, its value comes from history. */
export async function prove(
  view: kv.KeyView,
  question: Question,
  pathTo: (name: string, root: Uint8Array) => Uint8Array[],
): Promise<Proof> {
  const { key, root } = question
  const path = pathTo(entryName(key), root)
  const [, , mod] = provedEntry(question, path) ?? []
  if (mod === undefined) return { path, value: new Uint8Array(0) }
  const revision = view.record(keyOf(key))?.[1] === mod ? 0 : Math.max(mod, view.meta.kept - 1)
  const [found] = (await new Responder().range(view, { key, revision })).kvs
  if (found?.modRevision !== mod) throw kvError('E_KV_UNPROVEN', 'the attested value has been compacted')
  return { path, value: found.value }
}

/** @returns undefined if the proof shows that the key did not exist @throws if the proof is not valid */
export function verify(question: Question, { path, value }: Proof): kv.KeyValue | undefined {
  const entry = provedEntry(question, path)
  if (entry === undefined) return undefined
  const [digest, createRevision, modRevision, version] = entry
  if (!hash('sha256', value, 'buffer').equals(digest)) throw new RangeError('the value does not match its proof')
  return { key: question.key, value, createRevision, modRevision, version, lease: '', expires: 0 }
}

/** Reads a key of another cell as that cell last attested it to the chain. No single member needs to be trusted. */
export async function readShared(node: PeerNode, cell: string, key: Uint8Array, ended: AbortSignal) {
  entryName(key)
  const { operators } = node.chain.state
  const operator = operators.find((one) => one.cell === cell)
  if (operator === undefined)
    throw new CodedError('E_CELL_UNKNOWN', `the mesh has no cell ${cell}`, {
      hint: `there are ${operators.map((one) => one.cell).join(', ')}`,
    })
  const root = operator.attested?.root
  let why = 'it has not attested its state yet'
  for (const peer of root === undefined ? [] : fullNodesOf(node, cell)) {
    try {
      const question = { key, root: root! }
      const body = encodeRequest({ type: 'prove', ...question })
      const options = { signal: anySignal([ended, AbortSignal.timeout(TIMEOUT_MS)]), maxBytes: MAX_PROOF_BYTES }
      for await (const message of askKeys((signal) => openKeyStream(node, peer, signal), { body }, options))
        return verify(question, proofCodec.decode(message))
      why = 'a member gave no answer'
    } catch (error) {
      ended.throwIfAborted()
      why = messageOf(error)
    }
  }
  const hint = `try again in a moment; \`kairos peers\` shows whether a node of ${cell} is connected`
  throw kvError('E_KV_UNPROVEN', `no node can currently prove the keys of ${cell}: ${why}`, hint)
}
