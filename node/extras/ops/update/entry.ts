import { resolvePaths, type Paths } from '../../../base/config/paths.ts'
import { setInstalledProgram } from '../../../base/host/optional-packages.ts'
import { LAUNCH_VARIABLE, thisProcess, type Launched } from './launched.ts'
import { hasUpdates } from './places.ts'

/**
 * Runs a command line with the program that the node's directory names. For a node that has never been given a release,
 * this costs one look at the directory.
 *
 * @param runHere - runs the command line with this program
 * @returns the exit code
 */
export async function launch(
  { path, isRun }: { path: string | undefined; isRun: boolean },
  runHere: () => Promise<number>,
): Promise<number> {
  const given = process.env[LAUNCH_VARIABLE]
  // The commands that this process starts must not take it for their own.
  delete process.env[LAUNCH_VARIABLE]
  thisProcess.launched = given === undefined ? undefined : (JSON.parse(given) as Launched)
  setInstalledProgram(thisProcess.launched?.installed)
  const paths = findPaths(path)
  if (paths === undefined) return runHere()
  const launcher = () => import('./launcher.ts')
  const code = hasUpdates(paths.root) ? await (await launcher()).launch(paths, isRun) : undefined
  const ended = code ?? (await runHere())
  return thisProcess.wantsRestart ? (await launcher()).restart(paths) : ended
}

/** A user without a home directory can still run the verbs that need no node. */
function findPaths(path: string | undefined): Paths | undefined {
  try {
    return resolvePaths({ path })
  } catch {
    return undefined
  }
}
