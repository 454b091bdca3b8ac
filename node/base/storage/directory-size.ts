import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'

/** @returns the bytes of all files below a directory; a directory or file that is not there counts as empty */
export async function directorySize(directory: string): Promise<number> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => [])
  let bytes = 0
  for (const entry of entries.filter((one) => one.isFile()))
    bytes += (await stat(join(entry.parentPath, entry.name)).catch(() => undefined))?.size ?? 0
  return bytes
}
