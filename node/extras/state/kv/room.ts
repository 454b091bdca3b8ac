import { humanSize } from '../../../base/cli/text.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import { FREE_DISK, MAKE_ROOM } from './errors.ts'
import type { StoreStatus } from './types.ts'

const NEARLY_FULL = 0.8

/** Compares the store with its limits. */
export function checkRoom({ keys, bytes, maxKeys, quotaBytes, isFull }: StoreStatus, isDiskFull = false): Finding {
  const use = `${keys} of ${maxKeys} keys, ${humanSize(bytes)} of ${humanSize(quotaBytes)}`
  if (isDiskFull) return bad('keys', `the disk is full, so puts are refused: ${use}`, FREE_DISK)
  if (isFull) return bad('keys', `the store is full: ${use}`, MAKE_ROOM)
  const isNearlyFull = keys > NEARLY_FULL * maxKeys || bytes > NEARLY_FULL * quotaBytes
  return isNearlyFull ? warning('keys', `the store is nearly full: ${use}`, MAKE_ROOM) : good('keys', use)
}
