import { existsSync, globSync } from 'node:fs'
import { sep } from 'node:path'

/** The integration tests of `npm test`: the README's tour, and one file with real nodes for each feature. */
const QUICK = [
  'tour',
  'admission',
  'agents',
  'alerts',
  'cell-handlers',
  'chain-handlers',
  'content/files',
  'etcd',
  'gateway',
  'glyphs',
  'ipfs-clients',
  'jobs',
  'journal',
  'kv',
  'learn',
  'mesh-clock',
  'models',
  'names',
  'network/connect',
  'pins-cell',
  'query',
  'registers-topics',
  'released-754b92c',
  'signals',
  'tokens',
  'transports',
  'upkeep',
].map((name) => `test/integration/${name}.test.ts`)

/** @param name - the tier `quick` or `full`, or a folder of `test/` */
export function filesOf(name: string): string[] {
  if (name === 'quick') {
    const missing = QUICK.find((file) => !existsSync(file))
    if (missing !== undefined) throw new Error(`test/tools/tiers.ts names ${missing}, which does not exist`)
    return [...QUICK, ...['property', 'unit'].flatMap(filesOf)]
  }
  if (name === 'full')
    return ['faults', 'integration', 'alone'].flatMap(filesOf).filter((file) => !QUICK.includes(file))
  return globSync(`test/${name}/**/*.test.ts`)
    .map((file) => file.replaceAll(sep, '/'))
    .toSorted()
}
