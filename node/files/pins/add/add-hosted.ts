import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import type { PinStatusDocument, PinWait } from '../schemas.ts'

const LOOK_MS = 500
const CODES = { full: 'E_HOST_FULL', refused: 'E_HOST_DENIED', failed: 'E_HOST_FAILED' } as const

/**
 * Passes on the wait for the cell's own copies, and then waits until these hosts hold theirs.
 *
 * @throws {CodedError} E_HOST_FULL, E_HOST_DENIED, E_HOST_FAILED, E_TIMEOUT
 */
export async function* untilHosted(
  own: AsyncIterable<PinStatusDocument> | Iterable<PinStatusDocument>,
  { hosts, look }: { hosts: readonly string[]; look: () => Promise<PinStatusDocument> },
  { timeoutMs = Infinity }: PinWait,
  signal: AbortSignal,
): AsyncGenerator<PinStatusDocument> {
  const deadline = performance.now() + timeoutMs
  let last: PinStatusDocument | undefined
  for await (last of own) yield last
  for (;;) {
    const status = await look()
    if (JSON.stringify(status.hosts) !== JSON.stringify(last?.hosts)) yield (last = status)
    const open = status.hosts?.filter(({ host, state }) => hosts.includes(host) && state !== 'held') ?? []
    if (open.length === 0) return
    const hint = `the cell keeps trying; ${kairos(`pin status ${status.cid}`)} shows the copy`
    // One refusal does not end the wait for the hosts that are still fetching.
    for (const { state, message } of open.some(({ state }) => state === 'fetching') ? [] : open)
      if (state in CODES) throw new CodedError(CODES[state as keyof typeof CODES], message, { hint })
    if (performance.now() > deadline)
      throw new CodedError('E_TIMEOUT', `${status.cid} is not yet held at ${open.map(({ host }) => host).join(', ')}`, {
        hint,
      })
    await sleep(LOOK_MS, signal)
  }
}
