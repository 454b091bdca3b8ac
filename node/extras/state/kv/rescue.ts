import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ExportedKey, Rescue } from '../../../base/host/rescue.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { kv } from './feature.ts'

async function importKey(node: NodeContext, { value, was, expires, ...row }: ExportedKey): Promise<boolean> {
  const [store, key] = [await node.load(kv), Buffer.from(row.key, 'base64')]
  const [present] = (await store.range(OWNER, { key })).kvs
  const found = present === undefined ? null : present.value.toBase64()
  const ttl = expires === 0 ? undefined : Math.ceil((expires - node.clock.earliest()) / 1000)
  if (found === value || (ttl ?? 1) <= 0) return true
  if (found !== was) return false
  const { succeeded } = await store.txn(OWNER, {
    compare: [{ key, target: 'mod', result: 'equal', number: present?.modRevision ?? 0 }],
    success: [
      value === null
        ? { type: 'deleteRange', key }
        : { type: 'put', key, value: Buffer.from(value, 'base64'), ...(ttl && { ttl }) },
    ],
    failure: [],
  })
  return succeeded
}

export const rescue: Partial<Rescue> = {
  importKey,
}
