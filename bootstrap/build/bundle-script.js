// The program once more, as one script for `kairos run`: only a script's code can be cached after it ran, and a node needs
// most of it. A small command would take longer to read it than to load its own few files.
import { renameSync, writeFileSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { dirname, join } from 'node:path'
import { exportsOf } from './builtins.js'

const entryOf = (start) => `
  import { onSaveCode } from './base/host/code-cache'
  onSaveCode(saveScript)
  await import(${JSON.stringify(start)})`

/**
 * @param build - esbuild's
 * @param options - as for the bundle of modules
 * @param start - the module that the script runs
 */
export async function bundleScript(
  build,
  { entryPoints: [main], outdir, external, plugins, ...options },
  start = './main',
) {
  const { outputFiles } = await build({
    ...options,
    stdin: { contents: entryOf(start), resolveDir: join(options.absWorkingDir, dirname(main)) },
    write: false,
    define: { 'import.meta.url': 'scriptUrl' },
    plugins: [...plugins, required(external)],
    // As `node/run-script.js` calls it.
    banner: { js: "(async function(require,scriptUrl,importUnbundled,saveScript){'use strict';" },
    footer: { js: '})' },
  })
  const file = join(outdir, 'script.js')
  const unfinished = `${file}.${process.pid}`
  writeFileSync(unfinished, inAscii(withOneKey(outputFiles[0].text)))
  renameSync(unfinished, file)
}

/**
 * esbuild wraps each module in an object with its path as the key. V8 remembers some 1500 first keys of such objects; past
 * that, other small objects get a new shape each time that they are copied, and writes to LevelDB take twice as long.
 */
function withOneKey(code) {
  return code.replace(/\b(__(?:esm|commonJS)\(\s*\{\s*(?:async\s*)?)"[^"]+"/g, '$1"module"')
}

/** esbuild leaves other characters in regular expressions; one of them doubles what the source takes in memory. */
export function inAscii(code) {
  return code.replace(/[\u0080-\uffff]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** A script has no import statements: what stays outside it is required. */
export const required = (external) => ({
  name: 'required',
  setup(build) {
    build.onResolve({ filter: /^[@a-z]/ }, ({ path, kind }) => {
      if (!isBuiltin(path) && !external.some((name) => path === name || path.startsWith(`${name}/`))) return undefined
      return kind === 'require-call' ? { path, external: true } : { path, namespace: 'required' }
    })
    build.onResolve({ filter: /^#whole$/, namespace: 'required' }, ({ importer }) => ({
      path: importer,
      suffix: WHOLE,
      namespace: 'required',
    }))
    build.onLoad({ filter: /./, namespace: 'required' }, ({ path, suffix }) => {
      if (isBuiltin(path)) return { contents: exportsOf(path) }
      return { contents: suffix === WHOLE ? `module.exports = require('${path}')` : exportsOfPackage(path) }
    })
  },
})

const WHOLE = '?whole'
/** esbuild takes whatever is required for CommonJS, and would give a whole ES module as its default export. */
const exportsOfPackage = (name) => `
  export * from '#whole'
  const loaded = require('${name}')
  export default loaded[Symbol.toStringTag] === 'Module' ? loaded.default : loaded`
