import { eventually } from '../../helpers/processes.ts'
import type { Cases, Scene } from '../scene.ts'
import { addedChannel } from './channels.ts'

const RECORDING = 'bootstrap/recording/seattle-weather-hourly-normals.csv'

async function silenced(scene: Scene): Promise<string[]> {
  const id = `stalled/${scene.name()}`
  await scene.did('alerts', 'silence', id)
  return [id]
}

async function watched(scene: Scene): Promise<string[]> {
  await eventually('the node watches itself', async () => /apply-lag/.test(await scene.did('forecast')))
  return ['apply-lag']
}

export const CASES: Cases = {
  'alert ls': { says: /series (is|are) watched/, has: 'alerts' },
  'alert history': { args: async (s) => (await silenced(s)).slice(1), says: /silenced/, has: 'changes' },
  'alert to': { args: addedChannel, says: /Alerts go to ops/, has: 'to' },
  'alert silence': { args: ['lag', '--for', '1m'], says: /silenced until/, has: 'until' },
  'alert unsilence': { args: silenced, says: /no longer/, has: 'id' },
  'alert relearn': { args: watched, says: /learning again/, has: 'name' },
  'alert replay': { args: [RECORDING, '--column', 'wind'], says: /Surprises in \d+ readings/, has: 'episodes' },
  forecast: { args: [RECORDING, '--column', 'temperature', '--for', '1d'], says: /in 24 h, 95 % within/, has: 'lower' },
}
