import type { Io } from '../../base/cli/io.ts'
import { becomeOwner } from '../../base/system/owner.ts'
import type { NodeInit, RunningNode } from '../../node.ts'

/** The node shares the terminal with the command, so it neither logs there nor reads a signal from it. */
export async function startQuietly(
  io: Io,
  own: Partial<Pick<NodeInit, 'log' | 'passphrase'>> = {},
): Promise<RunningNode> {
  const [{ loadConfig }, { applyConfiguredPaths, resolvePaths }, { createLog }, { startNode }] = await Promise.all([
    import('../../base/config/node-config.ts'),
    import('../../base/config/paths.ts'),
    import('../../base/telemetry/log.ts'),
    import('../../node.ts'),
  ])
  const { raiseSourceValues } = await import('../../sensing/coherence/index.ts')
  const { passphraseFrom } = await import('../../base/sealing/node-key.ts')
  const paths = resolvePaths({ path: io.flags.path, env: io.env })
  const given = { path: paths.config, env: io.env }
  const isPiped = (await loadConfig(given)).config.signal.source === 'stdin'
  const { config } = raiseSourceValues(
    await loadConfig({ ...given, flags: isPiped ? { 'signal.source': 'none' } : {} }),
  )
  const log = own.log ?? createLog({ ...config.logging, write: () => undefined })
  becomeOwner(applyConfiguredPaths(paths, config), io)
  return startNode({ paths, config, log, passphrase: passphraseFrom(io), ...own })
}
