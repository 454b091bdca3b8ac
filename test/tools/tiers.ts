import { existsSync, globSync } from 'node:fs'
import { sep } from 'node:path'

/** The integration tests of `npm test`: the README's tour, and short files with real nodes. Slower ones are in `test:full`. */
const QUICK = [
  'app/main-job',
  'app/tour',
  'compute/models',
  'files/content/files',
  'files/ipfs-clients',
  'files/names',
  'mesh/mesh-clock',
  'mesh/network/connect',
  'ops/alerts',
  'ops/query',
  'ops/upkeep',
  'released/released-754b92c',
  'sensing/glyphs',
  'sensing/signals',
  'state/etcd',
  'state/registers-topics',
  'state/tokens',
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
