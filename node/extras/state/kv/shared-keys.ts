import { hash } from 'node:crypto'
import * as kv from '../../../../consensus/kv/index.ts'
import { entryIn } from '../../../../consensus/light/state-entry.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { decodeBounded } from '../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { names } from '../../../files/names/index.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { checkRange, kvError } from './check.ts'
import { proveKey } from './peer-routes.ts'
import { Responder } from './responses.ts'

/**
 * `path` has the blocks from the root to the entry `feature/kv-shared/NAME`, where NAME is the SHA-256 of the key in base64url.
 * The entry lists the value's SHA-256, the create revision, the mod revision and the version. A path that ends without
 * the entry proves that the key did not exist.
 */
type Proof = DocumentOf<typeof proveKey>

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

/**
 * Proves what a shared key was in an attested state. If the key has changed since, its value comes from history.
 *
 * @param isOverdue - a newer state should have been signed by now, so a changed key is refused
 */
export async function prove(
  view: kv.KeyView,
  question: Question,
  pathTo: (name: string, root: Uint8Array) => Promise<Uint8Array[]> | Uint8Array[],
  isOverdue = false,
): Promise<Proof> {
  const { key, root } = question
  const path = await pathTo(entryName(key), root)
  const [, , mod] = provedEntry(question, path) ?? []
  const isCurrent = view.record(keyOf(key))?.[1] === mod
  if (isOverdue && !isCurrent)
    throw kvError('E_KV_UNPROVEN', 'the key has changed, and no majority of the cell has signed the change yet')
  if (mod === undefined) return { path, value: new Uint8Array(0) }
  const revision = isCurrent ? 0 : Math.max(mod, view.meta.kept - 1)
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

/** Reads a key of another cell from the newest state that a majority of that cell has signed. */
export function readShared(node: NodeContext, cell: string, key: Uint8Array, { signal, stale }: Asker) {
  entryName(key)
  const hint = `try again in a moment; ${kairos('peers')} shows whether a node of ${cell} is connected`
  return node.use(names).readState({
    cell,
    signal,
    stale,
    prove: async (peer, { root }) =>
      verify({ key, root }, await callNode(node, peer, proveKey, { key, root }, { signal, openMs: 5000 })),
    failure: (why) => kvError('E_KV_UNPROVEN', `no node can currently prove the keys of ${cell}: ${why}`, hint),
  })
}
