import { CID } from 'multiformats/cid'
import { kairos } from '../../../protocols/shared/advice.ts'
import { parseCid } from '../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { mayAccess } from '../../base/http/rights.ts'
import type { Call } from '../../base/http/serve.ts'
import { recordKeysOf } from './built.ts'
import type { Content } from './types.ts'
import { checkWhole } from './whole-dag.ts'

/** The earlier trees that running adds build on, for each store. */
const inUse = new WeakMap<Content, Set<{ root: string }>>()

/**
 * Runs an add that takes its unchanged entries from earlier trees, and keeps those from garbage collection until it has
 * ended. A tree qualifies only if this node has built it from bytes, still has all its blocks, and would show it to this
 * caller. So nobody can link to private blocks by naming their CID.
 *
 * @throws {CodedError} E_BASE_UNUSABLE, before anything is read
 */
export async function* onBases<Row>(
  content: Content,
  { params: { bases = [] }, caller, signal, asker }: Call<{ bases?: string[] }>,
  add: () => AsyncIterable<Row>,
): AsyncGenerator<Row> {
  if (bases.length === 0) return yield* add()
  const used = inUse.getOrInsertComputed(content, () => {
    const roots = new Set<{ root: string }>()
    content.local.listExpected(async function* () {
      for (const { root } of roots) yield root
    })
    return roots
  })
  const own = bases.map((base) => ({ root: String(parseCid(base)) }))
  const lease = content.local.hold()
  const isWhole = async (root: CID): Promise<boolean> => {
    const pins = await Promise.all([root, root.toV1()].map((cid) => content.local.get(cid)))
    if (pins.some((pin) => pin?.state === 'pinned' && pin.mode === 'recursive')) return true
    const has = (cid: CID) => lease.add(cid).then(() => content.has(cid))
    return checkWhole(root, { has, get: (cid) => content.stored(cid, 'checksum') }, signal).then(
      () => true,
      (error: unknown) => (/^E_(CAR_INCOMPLETE|BLOCK_)/.test(codeOf(error)) ? false : Promise.reject(error)),
    )
  }
  const passesGuard = (root: CID): Promise<boolean> =>
    Promise.resolve(content.guardOf(asker)?.requireBlock(root, signal)).then(
      () => true,
      () => false,
    )
  try {
    for (const base of own) {
      const root = CID.parse(base.root)
      const isOwn = mayAccess(caller, 'content.read', base.root) && (await passesGuard(root))
      if (!isOwn || (await content.built.find(recordKeysOf(root))) !== 'built') throw unusable(base.root)
      used.add(base)
      content.local.expectListed(base.root)
      if (!(await isWhole(root))) throw unusable(base.root)
    }
    yield* add()
  } finally {
    for (const base of own) used.delete(base)
    lease.release()
  }
}

/** The error is the same for every cause, so that it tells nobody what the node has. */
export function unusable(base: string): CodedError {
  return new CodedError('E_BASE_UNUSABLE', `this node cannot take unchanged files from ${base}`, {
    hint: `send the whole tree, as ${kairos('add --reread')} does`,
  })
}
