import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import { documentAt } from './client.ts'
import type { PlacedNode } from './prepare.ts'
import { say } from './watch.ts'

const SETTINGS = '--push --rhythm 24h --rate 1/1h --keep 3650d'.split(' ')

/**
 * Has each node keep the column of the recording that it replays, under the recording's own dates. A later run imports
 * the same readings, which adds nothing. It never rejects, because the mesh works without them.
 */
export async function keepWeather(nodes: readonly PlacedNode[], recording: string, signal: AbortSignal): Promise<void> {
  try {
    for (const { path, column } of nodes) {
      if (column === null) continue
      const known = await documentAt<{ input: unknown }>(path, `signals/${column}`)
      if (!known?.input) await kairos(path, ['signal', 'add', column, ...SETTINGS], signal)
      await kairos(path, ['signal', 'import', column, recording, '--column', column, '--time-column', 'date'], signal)
    }
  } catch (error) {
    if (!signal.aborted) say(`the weather readings are not kept: ${messageOf(error)}`)
  }
}
