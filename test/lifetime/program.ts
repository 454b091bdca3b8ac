import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { bundleVariant } from '../../bootstrap/build/bundle.js'
import { ROOT } from '../helpers/kairos.ts'
import type { Edit } from '../simulation/world/aged.ts'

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
