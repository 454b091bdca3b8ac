// The program and its libraries in a few large files: to find, read and link three thousand small ones takes half of a
// node's start. `npm install` makes them; `node/bin.js` starts them for as long as nothing has changed since.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { basename, dirname, extname, join, relative } from 'node:path'
import { folder, freshBundle, madeOf, root } from '../../node/fresh-bundle.js'
import { lazyBuiltins } from './builtins.js'
import { bundleCommands } from './bundle-commands.js'
import { bundleScript } from './bundle-script.js'
import { withDirectImports } from './direct-imports.js'
import { HELIA_FOR_LIBRARY, heliaLight } from './helia-light.js'

/** They change with whatever npm installs, and with how the bundle is built. */
const TOOLS = [
  'node_modules/.package-lock.json',
  ...['builtins', 'bundle', 'bundle-commands', 'bundle-script', 'direct-imports', 'helia-light', 'part-graph'].map(
    (name) => `bootstrap/build/${name}.js`,
  ),
]
const COMPILED = join(root, 'dist/node')
const PACKAGED = join(root, 'dist/program')
const KEPT_MS = 3 * 86_400_000
/** This file finds LevelDB's native module by its own location, so it stays outside the bundle. */
const LEVEL_BINDING = 'classic-level/binding.js'
/** Features load these on first use. In the script, their source would take memory in every node. */
const ON_DEMAND = [
  '@biscuit-auth/biscuit-wasm',
  '@bufbuild/protobuf',
  '@cedar-policy/cedar-wasm',
  '@modelcontextprotocol/server',
  '@orama/stemmers',
  '@phala/dcap-qvl',
  '@tufjs/models',
  'ajv',
  'chardet',
  'croner',
  'esbuild-wasm',
  'fflate',
  'file-type',
  'graphql',
  'graphql-http',
  'graphql-ws',
  'htmlparser2',
  'hyparquet',
  'hyparquet-writer',
  'mime',
  'mqtt',
  'quickjs-wasi',
  're2js',
  'tuf-js',
  'unpdf',
]
/** One that bundlers are told to leave alone; the compiler wraps its argument in a call. */
const UNBUNDLED_IMPORT = /\bimport(?=\((\w+\()?\/\* webpackIgnore)/g
/** How a source names the main file of a runner process or of one of its threads (node/extras/compute/sandbox/runner.ts). */
const RUNNER_FILE = /\bbeside\(import\.meta\.url, '([\w-]+)'\)/g
/** `require` is for the libraries that are CommonJS. */
const BANNER = `import { createRequire as createBundleRequire } from 'node:module'
const require = createBundleRequire(import.meta.url), importUnbundled = (url) => import(url);`

/** Does nothing where esbuild is not installed: a node then starts from its sources. */
export async function bundle() {
  if (freshBundle() !== undefined) return
  const esbuild = await import('esbuild').catch(() => undefined)
  if (esbuild === undefined) return
  rmSync(madeOf, { force: true })
  mkdirSync(folder, { recursive: true })
  // Otherwise Node reads each file to find out.
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  const times = Object.fromEntries(TOOLS.map((file) => [file, statSync(join(root, file)).mtimeMs]))
  const runnerFiles = {}
  const options = program('node/main.ts', folder, times, runnerFiles)
  await buildBoth(esbuild, options, times)
  // From the sources, a runner and each of its threads would load the compiler that strips types, and keep its memory.
  await esbuild.build({ ...options, entryPoints: runnerFiles })
  removeOld()
  writeFileSync(`${madeOf}.new`, JSON.stringify(times))
  renameSync(`${madeOf}.new`, madeOf)
}

/**
 * Makes a script of a module that changes the program and then starts it, for tests that start it often.
 *
 * @param options - `rewrite(text, path)` changes the text of each source, and `name` tells variants of one start apart
 * @returns the path of the script, which lies beside the bundle so that it finds the same libraries
 */
export async function bundleVariant(start, { name = basename(start, extname(start)), rewrite } = {}) {
  const { build } = await import('esbuild')
  const outdir = `${folder}-${name}`
  mkdirSync(outdir, { recursive: true })
  await bundleScript(build, program('node/main.ts', outdir, {}, undefined, rewrite), start)
  return join(outdir, 'script.js')
}

/** For a package that is installed elsewhere, of what the compiler has made. */
async function bundlePackage() {
  const esbuild = await import('esbuild')
  // Programs that embed a node load these files one by one.
  for (const name of readdirSync(COMPILED, { recursive: true }).filter((name) => name.endsWith('.js'))) {
    const file = join(COMPILED, name)
    writeFileSync(file, withDirectImports(readFileSync(file, 'utf8'), file))
  }
  const helia = join(COMPILED, 'files/content/helia-light.js')
  await esbuild.build({ ...HELIA_FOR_LIBRARY, entryPoints: [helia], outfile: helia, allowOverwrite: true })
  await buildBoth(esbuild, program('dist/node/main.js', PACKAGED), {})
}

async function buildBoth(esbuild, options, times) {
  await bundleCommands(esbuild, options, times)
  await bundleScript(esbuild.build, options)
}

const program = (entry, outdir, times = {}, runnerFiles = undefined, rewrite = (text) => text) => ({
  absWorkingDir: root,
  entryPoints: [entry],
  outdir,
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  // V8 keeps the source in memory, at two bytes a character where a comment has one that is not ASCII. Names stay, for stacks.
  minifyWhitespace: true,
  minifySyntax: true,
  lineLimit: 500,
  logLevel: 'error',
  external: [LEVEL_BINDING, ...ON_DEMAND],
  plugins: [heliaLight, sources(outdir, times, runnerFiles, rewrite), lazyBuiltins],
  banner: { js: BANNER },
})

/** A command that runs may still load a part of the bundle that it was started from. */
function removeOld() {
  for (const name of readdirSync(folder)) {
    const file = join(folder, name)
    if (Date.now() - statSync(file).mtimeMs > KEPT_MS) rmSync(file)
  }
}

/**
 * Sources that ask where they lie are told so, and not where the bundle is.
 *
 * @param outdir - of the bundle
 * @param times - gets the last change of each, as it was when it was read
 * @param runnerFiles - gets the main files of runners by their names in the bundle; without it they stay where they are
 */
const sources = (outdir, times, runnerFiles, rewrite) => ({
  name: 'sources',
  setup(build) {
    const note = (path) => (times[relative(root, path)] ??= statSync(path).mtimeMs)
    build.onLoad({ filter: /\.[jt]s$/, namespace: 'file' }, ({ path }) => {
      if (path.includes('node_modules')) return undefined
      note(path)
      const here = `new URL(${JSON.stringify(relative(outdir, path))}, import.meta.url).href`
      const loader = extname(path).slice(1)
      const inBundle = (call, name) => {
        if (runnerFiles === undefined) return call
        const bundled = `${basename(dirname(path))}-${name}`
        runnerFiles[bundled] = join(dirname(path), `${name}.ts`)
        return `new URL(${JSON.stringify(`${relative(dirname(path), outdir)}/${bundled}.js`)}, import.meta.url)`
      }
      const text = withDirectImports(rewrite(readFileSync(path, 'utf8'), path), path, note)
        .replace(RUNNER_FILE, inBundle)
        .replaceAll('import.meta.url', here)
      // A script cannot import by itself.
      return { loader, contents: text.replace(UNBUNDLED_IMPORT, 'importUnbundled') }
    })
    build.onResolve({ filter: /^\.\/binding$/ }, ({ resolveDir }) =>
      basename(resolveDir) === 'classic-level' ? { path: LEVEL_BINDING, external: true } : undefined,
    )
  },
})

if (import.meta.main) await bundlePackage()
