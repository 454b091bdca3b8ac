// Node's own modules in a bundle: no more of them is loaded than is used.
import { isBuiltin } from 'node:module'

/** They take long to load, and few commands need them: each is loaded when something of it is first used. */
const HEAVY = ['child_process', 'crypto', 'http', 'http2', 'https', 'readline', 'tls', 'worker_threads', 'zlib']

export const lazyBuiltins = {
  name: 'lazy-builtins',
  setup(build) {
    build.onResolve({ filter: new RegExp(`^(node:)?(${HEAVY.join('|')})$`) }, ({ path }) => ({
      path: path.replace('node:', ''),
      namespace: 'lazy',
    }))
    build.onLoad({ filter: /./, namespace: 'lazy' }, ({ path }) => ({
      contents: `
        let loaded
        const load = () => (loaded ??= process.getBuiltinModule('${path}'))
        for (const name of ${JSON.stringify(Object.keys(process.getBuiltinModule(path)))})
          Object.defineProperty(exports, name, { enumerable: true, get: () => load()[name] })`,
    }))
  },
}

/** Some exports of Node load more of it. Each importer gets its own copy of `required`'s module, with what it uses. */
export const requiredBuiltins = {
  name: 'required-builtins',
  setup(build) {
    build.onResolve({ filter: /^[a-z]/ }, ({ path, kind, importer }) =>
      isBuiltin(path) && kind === 'import-statement'
        ? { path, suffix: `?${importer}`, namespace: 'required' }
        : undefined,
    )
  },
}

/** Only those that are used are read: some load more of Node. */
export function exportsOf(builtin) {
  const names = Object.keys(process.getBuiltinModule(builtin))
  return `
    const loaded = require('${builtin}')
    export default loaded
    ${names.map((name) => `export const ${name} = /* @__PURE__ */ Reflect.get(loaded, '${name}')`).join('\n')}`
}
