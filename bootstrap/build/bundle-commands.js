// The program in parts, for commands: each loads only its own. The parts are scripts and not modules, because only a
// script's code can be cached after it ran, and Node takes a millisecond or two to find and link a module, however small.
import { mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, extname, join } from 'node:path'
import { requiredBuiltins } from './builtins.js'
import { inAscii, required } from './bundle-script.js'
import { PartGraph } from './part-graph.js'

/** What nearly every command loads, from the folder of the entry point. */
const COMMON = ['app/start/command-line', 'base/cli/client', 'base/cli/watch']
const COMMANDS = 'kairos:commands'
/** esbuild lets an entry point import every part that it can reach. `PartGraph` tells which must run. */
const FOR_EFFECT = /\bimport\s*"\.\/chunk-\w{8}\.js";?/g
const AS_SCRIPT = {
  format: 'cjs',
  minifyWhitespace: true,
  lineLimit: 500,
  supported: { 'dynamic-import': false },
  define: { 'import.meta.url': 'scriptUrl' },
}

/**
 * @param esbuild - the package
 * @param options - of `bootstrap/build/bundle.js`
 * @param times - gets the last change of each source during the build. A part's first line lists those of its own sources.
 */
export async function bundleCommands({ build, transform }, { external, ...options }, times) {
  const main = join(options.absWorkingDir, options.entryPoints[0])
  const common = COMMON.map((name) => join(dirname(main), name + extname(main)))
  const { outputFiles, metafile } = await build({
    ...options,
    // `commands.js` exports `runCommand`, so that tests can run the bundled commands without a process for each.
    entryPoints: [...options.entryPoints, { in: COMMANDS, out: 'commands' }],
    splitting: true,
    write: false,
    metafile: true,
    banner: {},
    plugins: [...options.plugins, together(common), namedExports, requiredBuiltins, required(external)],
  })
  const graph = new PartGraph(metafile, options.absWorkingDir, times)
  mkdirSync(options.outdir, { recursive: true })
  const write = async ({ path, text }) => {
    const name = basename(path)
    const { code } = await transform(text.replace(FOR_EFFECT, ''), AS_SCRIPT)
    const first = graph.loadedBefore(name, code).map((other) => `loadPart('${other}');`)
    // As `node/run-script.js` reads and calls it.
    const head = `//${JSON.stringify(graph.sourcesOf(name))}\n(function(require,scriptUrl,importUnbundled,module,loadPart){`
    writeFileSync(path, inAscii(`${head}'use strict';${first.join('')}\n${code}})`))
  }
  await Promise.all(outputFiles.map(write))
}

/** esbuild makes a file of the modules that the same entry points reach. So each entry point of ours gets all of these. */
const together = (modules) => ({
  name: 'together',
  setup(build) {
    build.onResolve({ filter: new RegExp(`^${COMMANDS}$`) }, () => ({ path: modules[0], namespace: 'entry' }))
    build.onResolve({ filter: /^\..*\.[jt]s$/ }, ({ path, kind, resolveDir }) =>
      kind === 'dynamic-import' && !resolveDir.includes('node_modules')
        ? { path: join(resolveDir, path), namespace: 'entry' }
        : undefined,
    )
    build.onLoad({ filter: /./, namespace: 'entry' }, ({ path }) => ({
      resolveDir: dirname(path),
      contents: [
        ...modules.map((file) => `import ${JSON.stringify(file)}`),
        `export * from ${JSON.stringify(path)}`,
      ].join('\n'),
    }))
  },
})

/**
 * When esbuild splits a bundle, `await import('a-commonjs-package')` has only a default export, where Node also gives the
 * named ones. A static import has them all. So such an import gets a module that imports the package statically, and whose
 * `then` makes the promise resolve to the package.
 */
const namedExports = {
  name: 'named-exports',
  setup(build) {
    build.onResolve({ filter: /^[@a-z]/ }, ({ path, kind, resolveDir }) =>
      kind === 'dynamic-import' && !resolveDir.includes('node_modules') ? { path, namespace: 'package' } : undefined,
    )
    build.onLoad({ filter: /./, namespace: 'package' }, ({ path }) => ({
      resolveDir: build.initialOptions.absWorkingDir,
      contents: `import * as all from ${JSON.stringify(path)}\nexport const then = (resolve) => resolve(all)`,
    }))
  },
}
