import { fileURLToPath } from 'node:url'
import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import type { PlacedNode } from './prepare.ts'
import { say } from './say.ts'

const SCRIPT = fileURLToPath(new URL('../examples/functions/breath.ts', import.meta.url))

/** Has the node's cell serve breathing cues. It never rejects, because the mesh works without the function. */
export async function deployExampleFunction({ path }: PlacedNode, signal: AbortSignal): Promise<void> {
  try {
    await kairos(path, ['function', 'deploy', 'breath', SCRIPT, '--allow', 'time.read'], signal)
  } catch (error) {
    if (!signal.aborted) say(`the example function is not deployed: ${messageOf(error)}`)
  }
}
