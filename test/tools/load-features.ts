// Registers the features before any test loads. If `TEST_EXTRAS` is set, the program has only the extras that it lists,
// and the import of any other fails.
import { enableCompileCache, registerHooks } from 'node:module'
import { fileURLToPath } from 'node:url'
import { extraOf, withOnlyExtras } from './runner/only-extras.ts'

const extras = process.env['TEST_EXTRAS']?.split(',')
const PROGRAM = new URL('../../node/', import.meta.url).href

// The cache halves the time in which each process loads the program. V8 does not count the calls of cached code.
if (process.env['NODE_V8_COVERAGE'] === undefined)
  enableCompileCache(fileURLToPath(new URL('../../node_modules/.cache/kairos-tests', import.meta.url)))

if (extras !== undefined)
  registerHooks({
    load(url, context, nextLoad) {
      if (!url.startsWith(PROGRAM)) return nextLoad(url, context)
      const [path, loaded] = [fileURLToPath(url), nextLoad(url, context)]
      const extra = extraOf(path)
      if (extra !== undefined && !extras.includes(extra))
        throw new Error(`this test runs without ${extra}, but loads ${path}`)
      return { ...loaded, source: withOnlyExtras(extras, String(loaded.source), path) }
    },
  })

await import('../../node/features.ts')
