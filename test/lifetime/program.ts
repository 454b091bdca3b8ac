import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { bundleVariant } from '../../bootstrap/build/bundle.js'
import { ROOT } from '../helpers/kairos.ts'

type Edit = readonly [file: string, from: RegExp, to: string]

export const limit = (file: string, name: string, value: number): Edit => [
  file,
  new RegExp(`(?<=\\b${name}( =|:) )[\\d_]+`),
  String(value),
]

/** The limits that a mesh reaches by age. Many decide agreed results, so the product has no setting for them. */
const SCALED: Edit[] = [
  limit('consensus/chain/limits.ts', 'MAX_REVOKED', 6),
  limit('consensus/cell-state/limits.ts', 'MAX_GRANTS', 1),
  limit('consensus/cell-state/limits.ts', 'MAX_SESSIONS', 8),
  limit('consensus/kv/limits.ts', 'MAX_HISTORY_REVISIONS', 8),
  limit('consensus/raft/ports.ts', 'snapshotEvery', 32),
  limit('consensus/raft/ports.ts', 'keepEntries', 8),
  limit('node/files/folders/device/list-room.ts', 'RELEASED_LISTS', 4),
  limit('node/files/names/commands.ts', 'MAX_VERSIONS', 3),
  limit('node/mesh/chain/chain.ts', 'STATE_EVERY', 16),
  limit('node/mesh/chain/epochs/landmarks.ts', 'MAX_LANDMARKS', 16),
  limit('node/mesh/clock/unconfirmed-spans.ts', 'MAX_SPANS', 2),
  limit('node/ops/alerts/routes.ts', 'MAX_HISTORY', 4),
  limit('node/state/registers/limits.ts', 'MAX_KEYS', 8),
  limit('node/state/registers/limits.ts', 'MAX_SPACES_FROM_CELL', 3),
  limit('node/state/schemas/commands.ts', 'MAX_VERSIONS', 3),
  limit('node/state/tokens/commands.ts', 'MAX_TOKENS', 8),
]

/** Faults that a release once had. The lifetime test must find each. */
export const FAULTS = {
  'one guessed time': [
    ['node/mesh/clock/guarded-clock.ts', /return Math\.floor\(Math\.max\(this\.#system, .*/, 'return this.now()'],
  ],
  'checkpoints in doubt': [['node/files/folders/home/upkeep.ts', / \|\| isUnconfirmed/, '']],
  'an unguarded old date': [['node/mesh/clock/guarded-clock.ts', /aheadMs < -TOLERATED_AHEAD_MS/, 'false']],
  'no catching up': [['node/mesh/chain/sync/sync.ts', /choose: navigator.*/, '']],
} satisfies Record<string, Edit[]>
export type Fault = keyof typeof FAULTS

/** Builds the program with its limits scaled down. @returns the file that starts it */
export function scaledProgram(fault?: Fault): Promise<string> {
  const name = `lifetime ${fault ?? 'sound'}`.replaceAll(' ', '-')
  return editedProgram(name, [...SCALED, ...(fault === undefined ? [] : FAULTS[fault])])
}

/** Builds the program with these edits of its sources. @returns the file that starts it */
export async function editedProgram(name: string, edits: readonly Edit[]): Promise<string> {
  const missed = new Set(edits)
  const rewrite = (text: string, path: string): string =>
    edits
      .filter(([file, from]) => join(ROOT, file) === path && from.test(text))
      .reduce((changed, edit) => (missed.delete(edit), changed.replace(edit[1], edit[2])), text)
  const script = await bundleVariant('./main', { name, rewrite })
  if (missed.size > 0)
    throw new Error(`the sources no longer have: ${[...missed].map(([file, from]) => `${from} in ${file}`)}`)
  const [runner, url] = [join(ROOT, 'node/run-script.js'), script].map((file) => JSON.stringify(pathToFileURL(file)))
  const bin = join(dirname(script), 'bin.mjs')
  const cache = `process.getBuiltinModule('node:module').enableCompileCache(import.meta.dirname)`
  await writeFile(bin, `${cache}\nawait (await import(${runner})).runScript(new URL(${url}))\n`)
  return bin
}
