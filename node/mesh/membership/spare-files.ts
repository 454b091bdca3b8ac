import { readFile } from 'node:fs/promises'
import { chainCodec, parseGenesis } from '../../../protocols/admission/index.ts'
import type { Paths } from '../../base/config/paths.ts'
import { writeFileDurable } from '../../base/storage/files.ts'
import { isMissing, storageError } from '../../base/storage/storage-error.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'

const FILES = ['genesis', 'certificate'] as const
const PARSERS = {
  genesis: (bytes: Buffer): unknown => parseGenesis(JSON.parse(bytes.toString('utf8'))),
  certificate: (bytes: Buffer): unknown => chainCodec.decode(bytes),
}

/**
 * Keeps a copy of the genesis and the certificate in the database, and writes a file again from its copy when it is
 * missing or cannot be parsed. A node cannot run without these files, and a lone node has nobody to ask for them.
 *
 * @returns the files that were written again
 */
export async function mendMembershipFiles(paths: Paths, spares: Sublevel): Promise<string[]> {
  const mended: string[] = []
  for (const name of FILES) {
    const [found, spare] = [await readSound(paths[name], PARSERS[name]), await spares.get(name)]
    if (found === undefined && spare !== undefined) {
      await writeFileDurable(paths[name], spare)
      mended.push(paths[name])
    } else if (found !== undefined && (spare === undefined || !found.equals(spare))) {
      // The certificate that went with another genesis must not come back.
      const stale = name === 'genesis' ? [{ type: 'del' as const, key: 'certificate' }] : []
      await spares.batch([...stale, { type: 'put', key: name, value: found }])
    }
  }
  return mended
}

async function readSound(file: string, parse: (bytes: Buffer) => unknown): Promise<Buffer | undefined> {
  const bytes = await readFile(file).catch((error: unknown) => {
    if (!isMissing(error)) throw storageError(error, file)
  })
  try {
    return bytes !== undefined && parse(bytes) !== undefined ? bytes : undefined
  } catch {
    return undefined
  }
}
