// The program as modules, for commands: each loads only its own. Finding and linking a module takes a millisecond or two,
// however small it is, and that is most of a short command's time.
import { dirname, extname, join } from 'node:path'
import { requiredBuiltins } from './builtins.js'

/** What nearly every command loads, from the folder of the entry point. */
const COMMON = ['app/start/command-line', 'base/cli/client', 'base/cli/watch']
const COMMANDS = 'kairos:commands'

/**
 * @param build - esbuild's
 * @param options - of `bootstrap/build/bundle.js`
 */
export async function bundleCommands(build, options) {
  const main = join(options.absWorkingDir, options.entryPoints[0])
  const common = COMMON.map((name) => join(dirname(main), name + extname(main)))
  await build({
    ...options,
    // `commands.js` exports `runCommand`, so that tests can run the bundled commands without a process for each.
    entryPoints: [...options.entryPoints, { in: COMMANDS, out: 'commands' }],
    splitting: true,
    plugins: [...options.plugins, together(common), namedExports, requiredBuiltins],
  })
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
