import { join } from 'node:path'
import { ROOT } from '../../helpers/kairos.ts'
import { eventually } from '../../helpers/processes.ts'
import { installFakeEspeak, installFakeRuntime, writeFakeVoice } from '../../helpers/sensing/voice.ts'
import type { Cases } from '../scene.ts'

const file = (name) => join(ROOT, 'bootstrap/glyphs', `${name}.md`)
const added = async (s, name = 'box') => [(await s.stage.json(s.node, ['glyph', 'add', file(name)])).cid]

/** The node runs in a process of its own, because it needs another PATH. */
async function withVoice(s): Promise<string[]> {
  s.node = await s.founder()
  await installFakeRuntime(s.stage.path(s.node))
  await s.stage.runApart(s.node, [], { env: { PATH: await installFakeEspeak(await s.file()) } })
  await eventually('the node leads', async () => (await s.stage.kairos(s.node, ['name', 'ls'])).code === 0)
  await s.did('model', 'add', await writeFakeVoice(await s.file()))
  return [...(await added(s)), '--breaths', '2', '-o', await s.file()]
}

export const CASES: Cases = {
  'glyph add': { args: [file('box')], says: /baf/, has: 'cid' },
  'glyph ls': { args: async (s) => (await added(s), []), says: /box/i, has: 'cid' },
  'glyph show': { args: added, says: /box/i, has: 'glyph' },
  'glyph update': { args: async (s) => [...(await added(s, 'ebb')), file('tide')], says: /baf/, has: 'cid' },
  'glyph share': { args: async (s) => [...(await added(s)), 'mesh'], says: /shared with the mesh/, has: 'cid' },
  'glyph speak': { args: withVoice, says: /^saved \d+ s of speech/, has: 'seconds' },
  'glyph suggest': {
    args: async (s) => (await added(s), ['to concentrate']),
    says: /under "focus"/,
    has: 'suggestions',
  },
  'glyph export': { args: async (s) => [...(await added(s)), '-o', await s.file()], says: /saved to/, has: 'output' },
}
