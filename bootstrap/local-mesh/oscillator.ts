import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import { documentAt } from './client.ts'
import type { PlacedNode } from './prepare.ts'
import { say } from './say.ts'

const NAME = 'pulse'
/** One node of each operator, and the light node. Each starts at another phase, so that they have to meet. */
const START_DEGREES: Readonly<Record<string, number>> = {
  'alpha-1': 0,
  'beta-1': 70,
  'gamma-1': 150,
  'delta-1': 220,
  light: 290,
}

/** Gives five nodes an oscillator, unless an earlier run has. It never rejects, because the mesh works without them. */
export async function startOscillators(nodes: readonly PlacedNode[], signal: AbortSignal): Promise<void> {
  try {
    for (const { name, path } of nodes.filter((node) => node.name in START_DEGREES)) {
      // A full node shares the signal for its whole cell.
      if (name !== 'light') await kairos(path, ['signal', 'set', NAME, '--share', 'mesh'], signal)
      const known = await documentAt<{ oscillators?: { isOwn: boolean } }>(path, `signals/${NAME}`)
      const flags = ['--oscillator', '--rhythm', '1s', '--start-phase', String(START_DEGREES[name])]
      if (!known?.oscillators?.isOwn) await kairos(path, ['signal', 'add', NAME, ...flags], signal)
    }
  } catch (error) {
    if (!signal.aborted) say(`the oscillator ${NAME} does not run: ${messageOf(error)}`)
  }
}
