import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import { documentAt } from './client.ts'
import type { PlacedNode } from './prepare.ts'
import { RECORDING } from './replay.ts'
import { say } from './say.ts'

const SETTINGS = '--push --rhythm 24h --rate 1/1h --keep 3650d'.split(' ')

/**
 * Has one node keep each column of the recording, under the recording's own dates. A later run imports
 * the same readings, which adds nothing. It never rejects, because the mesh works without them.
 */
export async function keepWeather(keepers: Record<string, PlacedNode>, signal: AbortSignal): Promise<void> {
  try {
    for (const [column, { path }] of Object.entries(keepers)) {
      const known = await documentAt<{ input: unknown }>(path, `signals/${column}`)
      if (!known?.input) await kairos(path, ['signal', 'add', column, ...SETTINGS], signal)
      await kairos(path, ['signal', 'set', column, '--share', 'mesh'], signal)
      await kairos(path, ['signal', 'import', column, RECORDING, '--column', column, '--time-column', 'date'], signal)
    }
  } catch (error) {
    if (!signal.aborted) say(`the weather readings are not kept: ${messageOf(error)}`)
  }
}
