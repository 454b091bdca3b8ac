import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ROOT } from '../../helpers/kairos.ts'

const LIBRARIES = join(ROOT, 'node_modules')
/** A few native programs would otherwise make up most of the bytes. */
const MAX_FILE_BYTES = 4 * 2 ** 20

/** Copies the libraries, more than once if they are too few. A last line makes each round and pass new content. */
export function writeTree(tree: string, count: number, round: number): number {
  let [written, bytes] = [0, 0]
  for (let pass = 0; written < count; pass++)
    for (const path of listFiles('').take(count - written)) {
      const file = join(tree, String(pass), path)
      const content = Buffer.concat([readFileSync(join(LIBRARIES, path)), Buffer.from(`\n${round} ${pass}\n`)])
      mkdirSync(dirname(file), { recursive: true })
      writeFileSync(file, content)
      written++
      bytes += content.length
    }
  return bytes
}

function* listFiles(directory: string): Generator<string> {
  for (const entry of readdirSync(join(LIBRARIES, directory), { withFileTypes: true })) {
    const path = join(directory, entry.name)
    if (entry.name.startsWith('.')) continue
    if (entry.isDirectory()) yield* listFiles(path)
    else if (entry.isFile() && statSync(join(LIBRARIES, path)).size <= MAX_FILE_BYTES) yield path
  }
}
