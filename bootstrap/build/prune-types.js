// The compiler writes a declaration file for every module, but programs can import only what package.json exports. The
// declarations that those do not lead to would take several megabytes in each installation, so `npm run build` removes them.
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** A relative path in quotes, without its extension. Imports, exports and `import()` types all have one. */
const RELATIVE_MODULE = /['"](\.\.?\/[^'"]+?)(?:\.d)?\.[jt]s['"]/g
/** The compiler's output for these folders is pruned. The engines in `wasm` are shipped as they were built. */
const FOLDERS = ['dist/node', 'dist/protocols', 'dist/consensus']

/** @param root - the folder of package.json */
export function pruneTypes(root) {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const needed = new Set(Object.values(exports).map(({ types }) => join(root, types)))
  // The loop also visits the files that it adds.
  for (const file of needed) {
    for (const [, path] of readFileSync(file, 'utf8').matchAll(RELATIVE_MODULE)) {
      const imported = join(dirname(file), `${path}.d.ts`)
      if (existsSync(imported)) needed.add(imported)
    }
  }
  for (const folder of FOLDERS.map((name) => join(root, name)).filter((path) => existsSync(path))) {
    for (const file of readdirSync(folder, { recursive: true }).map((name) => join(folder, name))) {
      if (file.endsWith('.d.ts') && !needed.has(file)) rmSync(file)
    }
  }
}

if (import.meta.main) pruneTypes(fileURLToPath(new URL('../..', import.meta.url)))
