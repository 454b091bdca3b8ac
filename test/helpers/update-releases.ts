import { mkdir, mkdtemp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { bundleVariant } from '../../bootstrap/build/bundle.js'
import { packProgram } from '../../bootstrap/release/program.ts'
import { makeRoot, openKeys, signRelease, type Signers } from '../../bootstrap/release/sign.ts'
import { PROGRAM_TARGET } from '../../node/extras/ops/update/stage.ts'
import { ROOT } from './kairos.ts'

export const inDays = (days: number): Date => new Date(Date.now() + days * 86_400_000)
const source = (path: string): string => JSON.stringify(pathToFileURL(join(ROOT, path)).href)

/** The whole `node/bin.js` of small releases. Those that work reuse this checkout and its libraries. */
export const PROGRAMS = {
  good: `await import(${source('node/bin.js')})`,
  crashing: `throw new Error('this release crashes')`,
  // It ignores SIGTERM too, because its event loop never turns.
  hanging: `process.on('SIGTERM', () => {}); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)`,
}

/** A program with new formats. It is bundled, because each start from the sources takes five seconds of the processor. */
export async function migratingProgram(): Promise<string> {
  const script = pathToFileURL(await bundleVariant(join(ROOT, 'test/helpers/update-format.ts')))
  return `await (await import(${source('node/run-script.js')})).runScript(new URL(${JSON.stringify(script)}))`
}

/** Makes a root with three keys, of which two must sign. */
export async function makeSigners(keys: string, previous?: string): Promise<Signers> {
  await makeRoot({ keys, signers: 3, threshold: 2, expires: inDays(30), previous })
  return openKeys(keys)
}

/** @returns the directory of a signed release, beside that of the keys */
export async function makeRelease(
  signers: Signers,
  version: string,
  program = PROGRAMS.good,
  expires = inDays(1),
  images: string[] = [],
) {
  const work = await mkdtemp(`${signers.directory}-`)
  const [archive, out] = [join(work, PROGRAM_TARGET), join(work, 'release')]
  await mkdir(join(work, 'program/node'), { recursive: true })
  await writeFile(join(work, 'program/package.json'), JSON.stringify({ type: 'module', version }))
  await writeFile(join(work, 'program/node/bin.js'), program)
  await packProgram(join(work, 'program'), archive)
  await signRelease({ signers, version, files: [archive, ...images], expires, out })
  return out
}
