import type { Cases, Scene } from '../scene.ts'

async function wish(scene: Scene): Promise<string[]> {
  const [cid] = (
    await scene.did('glyph', 'add', await scene.file(`---\nname: ${scene.name()}\n---\n\nRest.\n`), '-q')
  ).split('\n')
  return [cid, '--at', '21:30', '--zone', 'Europe/Berlin']
}
const set = async (scene: Scene) => [await scene.did('practice', 'remind', ...(await wish(scene)), '-q')]
const soon = async (scene: Scene) => [(await wish(scene))[0], '--at', '10m', '--for', '5m']
const gather = async (scene: Scene) => [await scene.did('practice', 'gather', ...(await soon(scene)), '-q')]

export const CASES: Cases = {
  'practice gather': { args: soon, says: /^announced gathering \w{8}: .* for 5/, has: 'at' },
  'practice gatherings': { args: async (s) => (await gather(s), []), says: /^ID +GLYPH +AT/, has: 'gatherings' },
  'practice cancel': { args: gather, says: /^cancelled gathering/, has: 'id' },
  'practice remind': { args: wish, says: /daily at 21:30 Europe\/Berlin/, has: 'next' },
  'practice ls': { args: async (s) => (await set(s), []), says: /21:30 +daily/, has: 'reminders' },
  'practice rm': { args: set, says: /^removed reminder/, has: 'id' },
  'practice calendar': { args: async (s) => (await set(s), ['-o', await s.file()]), says: /saved to/, has: 'output' },
}
