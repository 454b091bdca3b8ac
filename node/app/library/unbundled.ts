// A node finds its workers, engines and native modules beside its own files, so it cannot run from a bundle. `index.ts`
// imports this module first, because others would fail with errors that do not name the cause.
if (!/\/app\/library\/unbundled\.[jt]s(\?|$)/.test(import.meta.url ?? ''))
  throw new Error(
    'kairos-mesh was bundled into this program, but a node needs the files of its package. Leave it out of the bundle ' +
      '(for esbuild, give --external:kairos-mesh), and install it beside the program.',
  )
