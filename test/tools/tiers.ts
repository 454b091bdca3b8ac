import { existsSync, globSync, readFileSync } from 'node:fs'
import { sep } from 'node:path'

/**
 * How the files of a folder run.
 * - `shared`: in parallel, in workers that each run many files and so load the product only once.
 * - `separate`: in parallel, each in a new process.
 * - `simulated`: in parallel, each in a new process that has a virtual clock and network.
 * - `serial`: one after another, with no other test beside them.
 */
export type Mode = 'shared' | 'separate' | 'simulated' | 'serial'

interface Tier {
  folders: Record<string, Mode>
  /** Scripts that must succeed before the tests start. */
  setup?: string[]
  /** A script that prepares the machine and starts mocha on the tier's folder. It takes mocha's flags. */
  launcher?: string
}

const CHROMIUM = 'test/browser/chromium.ts'

/** Every folder of `test/` that has tests belongs to exactly one tier. `full` also takes the files that `quick` samples. */
export const TIERS: Record<string, Tier> = {
  quick: { folders: { property: 'shared', unit: 'shared' } },
  full: {
    folders: { faults: 'shared', integration: 'shared', world: 'separate', simulated: 'simulated', alone: 'serial' },
  },
  long: { folders: { long: 'separate', 'simulated-long': 'simulated' } },
  searches: { folders: { searches: 'separate' } },
  browser: { folders: { browser: 'serial' }, setup: [CHROMIUM, 'bootstrap/build/package.js'] },
  page: { folders: { page: 'serial' }, setup: [CHROMIUM, 'bootstrap/build/page.js'] },
  interop: { folders: { interop: 'serial' } },
  models: { folders: { models: 'serial' } },
  internet: { folders: { internet: 'serial' }, launcher: 'test/tools/internet.ts' },
  e2e: { folders: { e2e: 'serial' }, launcher: 'test/tools/e2e.ts' },
  desktop: { folders: { desktop: 'serial' }, launcher: 'test/tools/desktop.ts' },
  windows: { folders: { windows: 'serial' }, launcher: 'test/tools/windows.ts' },
  image: { folders: { image: 'serial' }, launcher: 'test/tools/image.ts' },
}

/** The integration tests of `npm test`: the README's tour, and short files with real nodes. Slower ones are in `test:full`. */
export const QUICK = [
  'app/main-job',
  'app/tour',
  'extras/files/ipfs-clients',
  'mesh/network/connect',
  'ops/query',
  'extras/state/etcd',
].map((name) => `test/integration/${name}.test.ts`)

/** This file limits the time of an election, which holds only on an idle machine. */
const TIMED = 'test/searches/cell.test.ts'

/** @param name - a tier, or a folder or file of `test/` */
export function filesOf(name: string): string[] {
  if (!Object.hasOwn(TIERS, name)) return findTests(name)
  const files = Object.keys(TIERS[name]!.folders).flatMap(findTests)
  const own = files.filter((file) => !QUICK.includes(file))
  if (name === 'full') return [...own, ...filesOf('quick').filter(isSampled)]
  if (name !== 'quick') return own
  const missing = QUICK.find((file) => !existsSync(file))
  if (missing !== undefined) throw new Error(`test/tools/tiers.ts names ${missing}, which does not exist`)
  return [...QUICK, ...files]
}

/** Tells whether the tier `quick` runs only a part of the file. The tier `full` then runs the whole of it. */
export function isSampled(file: string): boolean {
  return /^import \{[^}]*\b(inFull|rounds|IS_SAMPLE)\b/m.test(readFileSync(file, 'utf8'))
}

/** Finds the row of the table that has the file's folder. */
export function findPlace(file: string): { tier: Tier; mode: Mode } {
  const folder = file.split('/')[1]!
  const tier = Object.values(TIERS).find(({ folders }) => Object.hasOwn(folders, folder))
  if (tier === undefined) throw new Error(`test/${folder} has no tier; add it to test/tools/tiers.ts`)
  return { tier, mode: file === TIMED ? 'serial' : tier.folders[folder]! }
}

function findTests(name: string): string[] {
  const path = name.startsWith('test/') ? name : `test/${name}`
  return globSync(path.endsWith('.test.ts') ? path : `${path}/**/*.test.ts`)
    .map((file) => file.replaceAll(sep, '/'))
    .toSorted()
}
