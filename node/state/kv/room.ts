import { totalmem } from 'node:os'
import { MAX_KEYS, MAX_STORE_BYTES } from '../../../consensus/kv/index.ts'
import { humanSize } from '../../base/cli/text.ts'
import { bad, good, warning, type Finding } from '../../base/host/findings.ts'
import type { StoreStatus } from './types.ts'

const NEARLY_FULL = 0.8
/** The rule of thumb in docs/keys.md. It allows for the second copy that a node holds while it installs a snapshot. */
const MEMORY = { base: 536_870_912, perKey: 1024, perByte: 2 }

/** Compares the store with its limits, and with the memory of the machine or container. */
export function checkRoom(
  { keys, bytes, historyBytes, isFull }: StoreStatus,
  memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity),
): Finding {
  const use = `${keys} of ${MAX_KEYS} keys, ${humanSize(bytes)} of ${humanSize(MAX_STORE_BYTES)}`
  const remedy = 'delete keys that are no longer needed: `kairos kv rm PREFIX --prefix`'
  if (isFull) return bad('keys', `the store is full: ${use}`, remedy)
  const storeBytes = MEMORY.perKey * keys + MEMORY.perByte * (bytes + historyBytes)
  // A small store is no reason to warn on a small machine.
  if (storeBytes > Math.max(memoryBytes - MEMORY.base, memoryBytes / 4)) {
    const message = `the keys may need ${humanSize(MEMORY.base + storeBytes)} of memory, and this node has ${humanSize(memoryBytes)}`
    return warning('keys', message, `give the node more memory, or ${remedy}`)
  }
  const isNearlyFull = keys > NEARLY_FULL * MAX_KEYS || bytes > NEARLY_FULL * MAX_STORE_BYTES
  return isNearlyFull ? warning('keys', `the store is nearly full: ${use}`, remedy) : good('keys', use)
}
