import { isUtf8 } from 'node:buffer'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { MAX_SCRIPT_BYTES } from '../sandbox/index.ts'
import { MAX_ASSETS } from './limits.ts'
import type { AssetFiles } from './routes.ts'

const invalid = (message: string, hint: string): CodedError => new CodedError('E_INVALID_INPUT', message, { hint })

/** Hidden files are left out and links are refused, because everybody can fetch an asset. */
function* namesIn(root: string, prefix: string, onPath: (path: string) => void): Generator<string> {
  for (const entry of readdirSync(join(root, prefix), { withFileTypes: true })) {
    if (entry.name.startsWith('.') && entry.name !== '.well-known') continue
    const name = prefix + entry.name
    onPath(join(root, name))
    if (entry.isDirectory()) yield* namesIn(root, `${name}/`, onPath)
    else if (entry.isFile()) yield name
    else throw invalid(`${join(root, name)} is a link or a special file`, 'copy the content into the directory')
  }
}

/** @param onPath - hears of each file and directory before it is read */
export function readAssets(root: string, onPath: (path: string) => void = () => {}): AssetFiles {
  onPath(root)
  if (!statSync(root, { throwIfNoEntry: false })?.isDirectory())
    throw invalid(`${root} is not a directory`, 'give --assets the directory that holds the static files')
  const files: [string, AssetFiles[string]][] = []
  let leftBytes = MAX_SCRIPT_BYTES
  for (const name of namesIn(root, '', onPath)) {
    if ((leftBytes -= statSync(join(root, name)).size) < 0 || files.length === MAX_ASSETS)
      throw invalid(
        `${root} has more than 4 MiB or ${MAX_ASSETS} files`,
        `add large files with ${kairos('add')}, and serve them through the gateway`,
      )
    const bytes = readFileSync(join(root, name))
    files.push([name, isUtf8(bytes) ? { text: bytes.toString() } : { base64: bytes.toString('base64') }])
  }
  if (files.length === 0) throw invalid(`${root} has no files`, 'build the static files first, or omit --assets')
  return Object.fromEntries(files)
}
