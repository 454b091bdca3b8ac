import { CID } from 'multiformats/cid'
import * as dagPb from '@ipld/dag-pb'
import type { AffectedPin } from '../schemas.ts'
import { decodeNode } from '../unixfs-node.ts'
import type { StoreHealth } from './store-health.ts'

export interface SearchLimits {
  /** For each pin. */
  files: number
  /** For all pins together. A DAG can have endless paths through few blocks. */
  blocks: number
}

/** Names the pins that still lack a damaged block, and the files and directories in them. Nothing is fetched. */
export async function findAffected(
  health: StoreHealth,
  limits: SearchLimits,
  signal?: AbortSignal,
): Promise<AffectedPin[]> {
  const { store, local } = health.parts
  const affected: AffectedPin[] = []
  await health.refillPins()
  let left = limits.blocks
  for (const root of Array.from(health.damage.pins, (text) => CID.parse(text))) {
    const pin = await local.get(root)
    if (pin === undefined || pin.state === 'pinned') {
      health.damage.noteSettled(root)
      continue
    }
    const files = new Set<string>()
    const waiting: Place[] = [{ cid: root, path: '' }]
    while (waiting.length > 0 && files.size < limits.files && left-- > 0) {
      signal?.throwIfAborted()
      const { cid, path } = waiting.pop()!
      if (store.isUnreadable(cid) || !(await store.has(cid))) files.add(path)
      else if (cid.code === dagPb.code && pin.mode === 'recursive') {
        const children = await store
          .getByChecksum(cid)
          .then((bytes) => listChildren({ cid, path }, bytes))
          .catch(() => [])
        for (const child of children.reverse()) waiting.push(child)
      }
    }
    // The blocks are back, and the pin is about to notice that.
    if (files.size === 0 && waiting.length === 0 && root.code === dagPb.code) continue
    files.delete('')
    affected.push({ cid: pin.cid, name: '', files: [...files], isPartial: waiting.length > 0 })
  }
  return affected
}

interface Place {
  cid: CID
  path: string
}

/** The parts of a file, and those of a sharded directory's table, have the path of their parent. */
function listChildren({ cid, path }: Place, bytes: Uint8Array): Place[] {
  const node = decodeNode(cid, bytes)
  return ('links' in node ? node.links : []).map((link) => {
    const name = 'name' in link ? link.name.slice(node.type === 'shard' ? node.prefixLength : 0).toWellFormed() : ''
    return { cid: link.cid, path: [path, name].filter(Boolean).join('/') }
  })
}
