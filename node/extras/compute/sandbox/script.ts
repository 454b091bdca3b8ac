import { posix } from 'node:path'

/** A program for QuickJS. Its files hold JavaScript, whatever their names are. */
export interface Script {
  main: string
  files: Record<string, string>
}

/** The file with the source map of the main file, if that is a bundle. */
export const SOURCE_MAP = '<map>'

export const MAX_SCRIPT_BYTES = 4 * 1024 * 1024

/** The bytes under whose CID a script is stored. Equal scripts have equal bytes. */
export function encodeScript({ main, files }: Script): Uint8Array {
  const sorted = Object.entries(files).sort(([a], [b]) => (a < b ? -1 : 1))
  return Buffer.from(JSON.stringify({ script: 1, main, files: Object.fromEntries(sorted) }))
}

/** Returns undefined if the bytes are no packed script. */
export function decodeScript(bytes: Uint8Array): Script | undefined {
  if (bytes.byteLength > MAX_SCRIPT_BYTES) return undefined
  try {
    const { script, main, files } = JSON.parse(new TextDecoder().decode(bytes))
    const isText = Object.values(files).every((text) => typeof text === 'string')
    return script === 1 && typeof main === 'string' && isText && Object.hasOwn(files, main)
      ? { main, files }
      : undefined
  } catch {
    return undefined
  }
}

/** Finds the file that an import names. As in TypeScript, `./a` and `./a.js` also name `a.ts`. */
export function resolveImport(from: string, specifier: string, exists: (name: string) => boolean): string | undefined {
  if (!/^\.\.?\//.test(specifier)) return undefined
  const name = posix.join(posix.dirname(from), specifier)
  return [name, name.replace(/\.(m?)js$/, '.$1ts'), `${name}.ts`, `${name}.js`, `${name}/index.ts`].find(exists)
}
