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
    // esbuild would otherwise read these packages, or leave their imports in the library.
    build.onResolve({ filter: /^(@helia\/(bitswap|http|libp2p)|@ipld\/dag-(cbor|json))$/ }, ({ path, importer }) =>
      importer === entry ? { path, namespace: 'unused' } : undefined,
    )
    build.onLoad({ filter: /./, namespace: 'unused' }, () => ({
      contents: 'export let withBitswap, withHTTP, withLibp2p',
    }))
  },
}

/** These options bundle Helia's own code for the library, which shares all other packages with its application. */
export const HELIA_FOR_LIBRARY = {
  bundle: true,
  format: 'esm',
  platform: 'node',
  packages: 'external',
  plugins: [heliaLight],
}
