import { setTimeout as delay } from 'node:timers/promises'
import { showVersion } from '../http/identity-routes.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Client } from './client.ts'
import type { Io } from './io.ts'

const POLL_MS = 50
const LONGEST_STOP_S = 30

/** Waits until a node that was told to stop has stopped. @throws {CodedError} E_TIMEOUT */
export function awaitStop(io: Io, client: Client): Promise<void> {
  return io.waitFor('the node to stop', pollUntilStopped(io, client))
}

async function pollUntilStopped(io: Io, client: Client): Promise<void> {
  const late = AbortSignal.timeout(LONGEST_STOP_S * 1000)
  while (await isRunning(io, client)) {
    io.signal.throwIfAborted()
    if (late.aborted) throw tooLate()
    await delay(POLL_MS)
  }
}

/** The API closes first and the lock is released last, but the lock is visible only on this machine. */
async function isRunning({ flags, env }: Io, client: Client): Promise<boolean> {
  if (flags.api === undefined) {
    const { resolvePaths } = await import('../config/paths.ts')
    const { lockHolder } = await import('../storage/lock.ts')
    if ((await lockHolder(resolvePaths({ path: flags.path, env }).lock)) !== undefined) return true
  }
  return client.ask(showVersion).then(
    () => true,
    () => false,
  )
}

function tooLate(): CodedError {
  return new CodedError('E_TIMEOUT', `the node has not stopped within ${LONGEST_STOP_S} s`, {
    hint: 'check its log; a second signal to its process stops it immediately',
  })
}
