import { certificateOf, memberOf, revocationOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { certificateCodec } from '../../../../protocols/admission/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { clock } from '../../../base/host/monotonic-clock.ts'

export const READ_TIMEOUT_MS = 5_000

export async function comesTrue(holds: () => boolean, withinMs = READ_TIMEOUT_MS): Promise<boolean> {
  const deadline = performance.now() + withinMs
  while (!holds()) {
    if (performance.now() > deadline) return false
    await new Promise<void>((resolve) => void clock.after(50, resolve))
  }
  return true
}

/** @throws {CodedError} E_TIMEOUT with this message */
export async function until(holds: () => boolean, otherwise: string, withinMs?: number): Promise<void> {
  if (!(await comesTrue(holds, withinMs)))
    throw new CodedError('E_TIMEOUT', otherwise, { hint: `${kairos('members')} shows which members respond` })
}

/** A new full node is ready a moment before its cell lists it, so a command that names it waits for that. */
export async function waitForJoiner(tree: () => Tree, peerId: string): Promise<void> {
  const isSettled = (): boolean => memberOf(tree(), peerId) !== undefined || revocationOf(tree(), peerId) !== undefined
  if (isSettled()) return
  const certificate = certificateOf(tree(), peerId)?.certificate
  if (certificate !== undefined && certificateCodec.decode(certificate).role === 'full') await comesTrue(isSettled)
}
