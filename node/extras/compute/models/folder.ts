import { createHash } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { readdir, readFile, realpath, stat } from 'node:fs/promises'
import { basename, dirname, join, sep } from 'node:path'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { corrupt } from './formats/header.ts'
import { checkPath } from './formats/paths.ts'
import { chooseVariant } from './formats/variant.ts'
import { MANIFEST, manifestSchema, parseJson } from './manifest.ts'

export interface LocalFile {
  path: string
  size: number
  content: AsyncIterable<Uint8Array>
}

/**
 * Finds the files of one variant in a folder, or takes a single file. Files are checked against the folder's
 * `SHA256SUMS` or `model.json` while they are read.
 *
 * @returns the files, and the paths that were left out
 */
export async function localModel(
  source: string,
  choice: { file?: string | undefined; task?: string | undefined },
): Promise<{ files: LocalFile[]; others: string[] }> {
  if (!(await stat(source)).isDirectory()) {
    checkPath(basename(source))
    // A Piper voice is useless without the settings beside it.
    const settings = source.endsWith('.onnx') && existsSync(`${source}.json`) ? [`${source}.json`] : []
    const files = [...settings, source].map((path) => localFile(path, basename(path), undefined))
    return { files: await Promise.all(files), others: [] }
  }
  const root = await realpath(source)
  const paths = await pathsBelow(root, '')
  const config = await readFile(join(root, 'config.json'), 'utf8').catch(() => '')
  const task = choice.task ?? (/CausalLM|LMHead/.test(config) ? 'chat' : undefined)
  const chosen = chooseVariant(paths, { file: choice.file, task, where: source })
  const hashes = await statedHashes(root)
  const files: LocalFile[] = []
  for (const path of chosen) files.push(await localFile(await inside(root, path), path, hashes.get(path)))
  return { files, others: paths.filter((path) => !chosen.includes(path) && path !== MANIFEST) }
}

/** Repositories keep their weights at most four folders deep, as that of Piper's voices does. */
async function pathsBelow(root: string, prefix: string): Promise<string[]> {
  const paths: string[] = []
  for (const entry of await readdir(join(root, prefix), { withFileTypes: true })) {
    if (entry.name.startsWith('.')) continue
    if (!entry.isDirectory()) paths.push(prefix + entry.name)
    else if (prefix.split('/').length <= 4) paths.push(...(await pathsBelow(root, `${prefix}${entry.name}/`)))
  }
  return paths
}

/** Follows links, but not out of the folder. A snapshot in Hugging Face's cache may link to the blobs of its repository. */
async function inside(root: string, path: string): Promise<string> {
  const target = await realpath(join(root, path))
  const isSnapshot = basename(dirname(root)) === 'snapshots'
  if (target.startsWith(root + sep) || (isSnapshot && dirname(target) === join(root, '../../blobs'))) return target
  throw new CodedError('E_MODEL_UNSAFE', `${path} is a link that leaves the model's directory`, {
    hint: 'copy the file into the directory',
  })
}

async function statedHashes(root: string): Promise<Map<string, string>> {
  const read = (name: string): Promise<string> => readFile(join(root, name), 'utf8').catch(() => '')
  const files = manifestSchema.safeParse(parseJson(await read(MANIFEST))).data?.files ?? {}
  const hashes = new Map(Object.entries(files).map(([path, { sha256 }]) => [path, sha256]))
  for (const [, sha256, path] of (await read('SHA256SUMS')).matchAll(/^([0-9a-f]{64}) [ *](?:\.\/)?(.+)$/gim))
    hashes.set(path!, sha256!.toLowerCase())
  return hashes
}

async function localFile(file: string, path: string, sha256: string | undefined): Promise<LocalFile> {
  const found = await stat(file)
  if (!found.isFile()) throw new CodedError('E_PATH_KIND', `${file} is not a regular file`)
  async function* content(): AsyncIterable<Uint8Array> {
    const hash = sha256 === undefined ? undefined : createHash('sha256')
    for await (const chunk of createReadStream(file, { highWaterMark: 1_048_576 }) as AsyncIterable<Buffer>) {
      hash?.update(chunk)
      yield chunk
    }
    if (hash?.digest('hex') !== sha256) throw corrupt(path, `its SHA-256 is not the one in SHA256SUMS or ${MANIFEST}`)
  }
  return { path, size: found.size, content: content() }
}
