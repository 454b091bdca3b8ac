import { orUndefined } from '../../../protocols/shared/errors.ts'
import type { Io } from '../../base/cli/io.ts'
import { resolvePaths } from '../../base/config/paths.ts'
import type { Keeper } from './records.ts'

/** Says where a command keeps its records. */
export function keeperOf({ env, flags }: Io): Keeper {
  const nodeDirectory = orUndefined(() => resolvePaths({ path: flags.path, env }).root)
  return { env, node: flags.api ?? nodeDirectory ?? '', nodeDirectory }
}
