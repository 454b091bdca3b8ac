import { resolve } from 'node:path'
import type { Checkpoint } from '../../../../consensus/light/text.ts'
import type { Io } from '../../../base/cli/io.ts'
import { applyConfiguredPaths, resolvePaths } from '../../../base/config/paths.ts'
import { readMemory } from './memory-file.ts'

/**
 * The recoveries that the node in this directory follows. A verifier needs no node, so an unreadable directory yields
 * none.
 */
export async function acceptedRecoveries({ flags, env }: Io): Promise<readonly Checkpoint[]> {
  // Loaded here because it loads the table of features, which a feature's index must not import.
  const { loadConfig } = await import('../../../configuration.ts')
  try {
    const paths = resolvePaths({ path: flags.path, env })
    const { data } = applyConfiguredPaths(paths, (await loadConfig({ path: paths.config, env })).config)
    return (await readMemory(resolve(data, '../mesh'))).trusted
  } catch {
    return []
  }
}
