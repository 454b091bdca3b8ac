import { resolve } from 'node:path'
import type { Checkpoint } from '../../../../consensus/light/text.ts'
import type { Io } from '../../../base/cli/io.ts'
import { applyConfiguredPaths, resolvePaths } from '../../../base/config/paths.ts'
import { readMemory } from './memory-file.ts'

/** The directory of the local node's chain. A verifier needs no node, so an unreadable configuration yields none. */
export async function chainDirectoryOf({ flags, env }: Io): Promise<string | undefined> {
  // The schemas of the configuration are slow to load, and most verbs that import this file do not need them.
  const { loadConfig } = await import('../../../base/config/node-config.ts')
  try {
    const paths = resolvePaths({ path: flags.path, env })
    const { data } = applyConfiguredPaths(paths, (await loadConfig({ path: paths.config, env })).config)
    return resolve(data, '../mesh')
  } catch {
    return undefined
  }
}

/** The recoveries that the node with this directory follows. */
export async function acceptedRecoveries(directory: string | undefined): Promise<readonly Checkpoint[]> {
  const memory = directory === undefined ? undefined : await readMemory(directory).catch(() => undefined)
  return memory?.trusted ?? []
}
