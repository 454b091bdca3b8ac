// Every build takes `createHeliaLight` from Helia's entry, and leaves out what the entry imports only for `createHelia`.
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'

export const heliaLight = {
  name: 'helia light',
  setup(build) {
    const entry = fileURLToPath(import.meta.resolve('helia'))
    build.onLoad({ filter: /content.helia-light\.[jt]s$/ }, () => ({
      contents: `export { createHeliaLight } from ${JSON.stringify(entry)}`,
      resolveDir: dirname(entry),
    }))
    // esbuild drops these unused imports without reading the packages, of which one has a native module.
    build.onResolve({ filter: /^(@helia\/(bitswap|http|libp2p)|@ipld\/dag-(cbor|json))$/ }, ({ path, importer }) =>
      importer === entry ? { path, external: true, sideEffects: false } : undefined,
    )
  },
}
