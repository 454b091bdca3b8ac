import { readFile, stat } from 'node:fs/promises'

const BUILT = new URL('../../../dist/page/', import.meta.url)

export const MAX_FIRST_LOAD_BYTES = 41_500

/** The compressed size of the built page's index, and of the scripts and styles that it names. */
export async function firstLoadBytes(): Promise<number> {
  const index = await readFile(new URL('index.html', BUILT), 'utf8')
  const names = new Set(['index.html', ...(index.match(/(?<=page\/)[\w-]+\.(js|css)/g) ?? [])])
  const files = await Promise.all(Array.from(names, (name) => stat(new URL(`${name}.gz`, BUILT))))
  return files.reduce((sum, { size }) => sum + size, 0)
}
