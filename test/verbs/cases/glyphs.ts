import { join } from 'node:path'
import { ROOT } from '../../helpers/kairos.ts'
import type { Cases } from '../scene.ts'

const file = (name) => join(ROOT, 'bootstrap/glyphs', `${name}.md`)
const added = async (s, name = 'box') => [(await s.stage.json(s.node, ['glyph', 'add', file(name)])).cid]

export const CASES: Cases = {
  'glyph add': { args: [file('box')], says: /baf/, has: 'cid' },
  'glyph ls': { args: async (s) => (await added(s), []), says: /box/i, has: 'cid' },
  'glyph show': { args: added, says: /box/i, has: 'glyph' },
  'glyph update': { args: async (s) => [...(await added(s, 'ebb')), file('tide')], says: /baf/, has: 'cid' },
  'glyph export': { args: async (s) => [...(await added(s)), '-o', await s.file()], says: /saved to/, has: 'output' },
}
