import { existsSync } from 'node:fs'
import type { Cases, Scene } from '../scene.ts'

let keeper: { node: string; flags: string[] } | undefined

/** The verbs that seal share one node of their own. @returns the flags of its recovery key */
async function keepMemory(s: Scene): Promise<string[]> {
  if (keeper === undefined || !existsSync(s.stage.path(keeper.node, 'api')))
    keeper = { node: await s.lone(), flags: ['--key-file', await s.file()] }
  s.node = keeper.node
  await s.did('memory', 'keep', ...keeper.flags)
  return keeper.flags
}

const takeSnapshot = async (s: Scene): Promise<string> => JSON.parse(await s.did('memory', 'snapshot', '--json')).cid

export const CASES: Cases = {
  'journal ls': { says: /^ *\d+ +\d{4}-\S+Z +\S/m, has: 'index' },
  'journal tail': { says: /^ *\d+ +\d{4}-\S+Z +\S/m, has: 'index', isEndless: true },
  'journal head': { says: /kairos\.mesh\//, has: 'checkpoint' },
  'journal order': { args: ['one#0', 'one#1'], says: /before|first/, has: 'order' },
  'journal prove': { args: async (s) => ['0', '-o', await s.file()], says: /\/n\d+/, has: 'file' },
  'journal verify': { args: async (s) => [await s.saved('journal', 'prove', '0')], says: /checked by/, has: 'row' },
  'journal export': { args: async (s) => [await s.file()], says: /entries in/, has: 'size' },
  'journal renew': {
    args: async (s) => ((s.node = await s.lone()), ['--yes']),
    says: /kairos\.mesh\/\S+\/1$/m,
    has: 'origin',
  },
  'memory snapshot': { args: ['--note', 'new meter'], says: /note: +new meter\ncid: +bafy/, has: 'cid' },
  'memory show': { args: async (s) => [await takeSnapshot(s)], says: /verified: +yes/, has: 'verified' },
  'memory ls': { says: /sealing:/, has: 'roots' },
  'memory rm': { args: async (s) => [await takeSnapshot(s), '--yes'], says: /is forgotten/, has: 'waiting' },
  'memory keep': { args: (s) => keepMemory(s), says: /sealing: +daily/, has: 'roots' },
  'memory seal': { args: (s) => keepMemory(s).then(() => []), says: /bafy.* open/, has: 'roots' },
  'memory recover': { args: (s) => keepMemory(s), says: /Verified and pinned/, has: 'stretches' },
  memory: { says: /T_global/, has: 'height' },
}
