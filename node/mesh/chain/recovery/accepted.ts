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
  // The schemas of the configuration are slow to load, and most verbs that import this file do not need them.
  const { loadConfig } = await import('../../../base/config/node-config.ts')
  try {
    const paths = resolvePaths({ path: flags.path, env })
    const { data } = applyConfiguredPaths(paths, (await loadConfig({ path: paths.config, env })).config)
    return (await readMemory(resolve(data, '../mesh'))).trusted
  } catch {
    return []
  }
}
