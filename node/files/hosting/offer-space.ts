import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'

const MODEST_BYTES = 1_073_741_824

/**
 * Whoever invites an operator or joins as one offers the others a modest space, and is told so. An earlier decision stays.
 * If this fails, the first copy that is refused names the command that allows it.
 */
export async function offerSpace(io: Io): Promise<void> {
  const [{ allowTenant, showHosting }, { EVERY_OPERATOR }, { offerText }] = await Promise.all([
    import('./routes.ts'),
    import('./schemas.ts'),
    import('./text.ts'),
  ])
  try {
    const client = createClient(io)
    if ((await client.ask(showHosting, {})).offerBytes !== undefined) return
    await client.ask(allowTenant, { cell: EVERY_OPERATOR, spaceBytes: MODEST_BYTES })
    io.stderr.write(`${offerText(MODEST_BYTES)}\n`)
  } catch {
    io.signal.throwIfAborted()
  }
}
