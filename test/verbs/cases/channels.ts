import { Receiver } from '../../helpers/servers/receiver.ts'
import type { Cases, Scene } from '../scene.ts'

let receiver: Promise<Receiver> | undefined

/** There can be only eight channels, so all cases share one. */
export async function addedChannel(scene: Scene): Promise<string[]> {
  const { url } = await (receiver ??= Receiver.open())
  await scene.did('channel', 'add', 'ops', '--webhook', url, '--replace')
  return ['ops']
}

export const CASES: Cases = {
  'channel add': {
    args: async (s) => [...(await addedChannel(s)), '--webhook', (await receiver!).url, '--replace'],
    says: /whsec_/,
    has: 'secret',
  },
  'channel ls': { args: async (s) => (await addedChannel(s)).slice(1), says: /ops +webhook/, has: 'channels' },
  'channel test': { args: addedChannel, says: /accepted the test/, has: 'name' },
  'channel send': { args: async (s) => [...(await addedChannel(s)), 'hello'], says: /queued/, has: 'queued' },
  'channel rm': {
    async args(scene) {
      const name = scene.name()
      await scene.did('channel', 'add', name, '--slack', (await (receiver ??= Receiver.open())).url)
      return [name]
    },
    says: /removed/,
    has: 'name',
  },
}
