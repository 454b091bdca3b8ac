import { showLog } from '../../../base/http/log-routes.ts'
import { showValidators } from '../../../mesh/chain/index.ts'
import { showCoherence } from '../../../sensing/coherence/index.ts'
import { listPeers } from '../../../mesh/network/index.ts'
import { showMetrics, showStatus } from '../routes.ts'
import { loadConfig } from '../../../base/config/node-config.ts'
import { resolvePaths } from '../../../base/config/paths.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { redact } from '../../../base/http/redact.ts'
import type { Finding } from '../../../base/host/findings.ts'
import { version } from '../../../base/host/version.ts'
import { createClient } from '../../../base/cli/client.ts'
import { writeOutput } from '../../../base/cli/output.ts'
import type { Io } from '../../../base/cli/io.ts'

/**
 * A report for whoever helps: what the node says of itself, with everything named like a secret
 * hidden. It reads no key file. A part that cannot be had is there as its error.
 *
 * @returns whether standard output is still free
 * @throws {CodedError} E_EXISTS, E_IO
 */
export async function writeBundle(io: Io, file: string, findings: Finding[]): Promise<boolean> {
  const client = createClient(io)
  const { config: path } = resolvePaths({ path: io.flags.path, env: io.env })
  const parts = {
    config: async () => (await loadConfig({ path, env: io.env })).config,
    status: () => client.ask(showStatus),
    peers: () => client.ask(listPeers),
    coherence: () => client.ask(showCoherence),
    validators: () => client.ask(showValidators),
    metrics: () => textOf(client.bytes(showMetrics)),
    log: () => client.ask(showLog),
  }
  const bundle: Record<string, unknown> = { created: new Date().toISOString(), version: version(), findings }
  for (const [name, read] of Object.entries(parts)) {
    bundle[name] = await read().then(redact, (error: unknown) => ({ error: messageOf(error) }))
  }
  return writeOutput(io, file, [Buffer.from(`${JSON.stringify(bundle, null, 2)}\n`)], { mode: 0o600, isText: true })
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const read = await Array.fromAsync(chunks)
  return Buffer.concat(read).toString()
}
