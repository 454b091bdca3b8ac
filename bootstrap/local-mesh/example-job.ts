import { fileURLToPath } from 'node:url'
import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import type { PlacedNode } from './prepare.ts'
import { RECORDING } from './replay.ts'
import { say } from './say.ts'

const PROGRAM = fileURLToPath(new URL('../examples/jobs/summarise.ts', import.meta.url))

/** Has the node's cell summarise the recording. It never rejects, because the mesh works without the job. */
export async function runExampleJob({ path }: PlacedNode, signal: AbortSignal): Promise<void> {
  try {
    await kairos(path, ['job', 'run', PROGRAM, '--input', `recording=${RECORDING}`, '--detach'], signal)
  } catch (error) {
    if (!signal.aborted) say(`the example job is not submitted: ${messageOf(error)}`)
  }
}
