// The light node that runs in a browser (node/extras/app/page/browser/light): the code of a node, but for what it takes of Node itself.
import { globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { basename, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { isFresh, root } from '../../node/fresh-bundle.js'
import { TARGET } from './browsers.js'
import { withDirectImports } from './direct-imports.js'
import { heliaLight } from './helia-light.js'

const LIGHT = join(root, 'node/extras/app/page/browser/light')
/** They change with whatever npm installs, and with how this is built. */
const TOOLS = [
  'node_modules/.package-lock.json',
  'package.json',
  'bootstrap/build/browsers.js',
  'bootstrap/build/direct-imports.js',
  'bootstrap/build/helia-light.js',
  relative(root, fileURLToPath(import.meta.url)),
]
/** In `platform/`. */
const IN_PLACE_OF = {
  'node:async_hooks': 'async-hooks.ts',
  'node:crypto': 'crypto.ts',
  'node:events': 'events.ts',
  'node:net': 'net.ts',
  'node:os': 'os.ts',
  'node:timers/promises': 'timers.ts',
  '@libp2p/tcp': 'tcp.ts',
}
/** What a browser never does: it is loaded and not called. */
const LEFT_OUT = [
  '@libp2p/tls',
  '../patches/multicast.ts',
  // Noise brings its own for browsers.
  './noise-crypto.ts',
  // Messages of zod in forty languages, and its JSON schemas.
  '../locales/index.js',
  '../core/json-schema-processors.js',
  '../core/to-json-schema.js',
  // To ask the router for a port.
  './port-mapping.ts',
  // To be a relay.
  './server/index.js',
  // Keys that no member of a mesh has.
  '@noble/curves/secp256k1.js',
  // To write files.
  './commands/(add|chmod|cp|mkdir|rm|touch).js',
  // Imaginary peers, by whose places the DHT looks for others: one is enough to find all of a mesh.
  './generated-prefix-list.js',
].map((name) => name.replaceAll('.', '\\.'))

/** Takes a second or two of the processor, so it is done only when something has changed. */
export async function buildLight(build, folder, main = join(LIGHT, 'worker.ts')) {
  const madeOf = join(folder, 'light.json')
  if (isFresh(madeOf)) return
  mkdirSync(folder, { recursive: true })
  try {
    const { contents, times } = await bundled(build, folder, main)
    writeFileSync(join(folder, 'light.js'), contents)
    writeFileSync(join(folder, 'light.js.gz'), gzipSync(contents, { level: 9 }))
    writeFileSync(madeOf, JSON.stringify(times))
  } catch {
    // esbuild has said what is wrong, and a test fails; the page does all else without it.
    for (const name of ['light.js', 'light.js.gz', 'light.json']) rmSync(join(folder, name), { force: true })
  }
}

async function bundled(build, folder, main) {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: [{ in: main, out: 'light' }],
    outdir: folder,
    bundle: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    target: TARGET,
    legalComments: 'none',
    write: false,
    metafile: true,
    plugins: [heliaLight, inBrowser],
    // Noise would bring a second copy, of which it uses only the encodings of text.
    alias: { multiformats: 'multiformats' },
    inject: ['buffer.ts', 'global-timers.ts'].map((name) => join(LIGHT, 'platform', name)),
    define: { VERSION: JSON.stringify(version) },
  })
  const sources = Object.keys(metafile.inputs).filter((file) => /^(node|protocols|consensus|wasm)\//.test(file))
  const times = [...TOOLS, ...sources, ...globSync('node/**/feature.ts', { cwd: root })].map((file) => [
    file,
    statSync(join(root, file)).mtimeMs,
  ])
  return { contents: outputFiles[0].contents, times: Object.fromEntries(times) }
}

const inBrowser = {
  name: 'in a browser',
  setup(build) {
    build.onResolve({ filter: /^(node:|@libp2p\/tcp$)/ }, ({ path }) => ({
      path: join(LIGHT, 'platform', IN_PLACE_OF[path] ?? path),
    }))
    build.onResolve({ filter: /\/(schema-parser|cipher-thread)\.ts$/ }, ({ path }) => ({
      path: join(LIGHT, 'platform', basename(path)),
    }))
    build.onResolve({ filter: new RegExp(`^(${LEFT_OUT.join('|')})$`) }, ({ path }) => ({
      path,
      namespace: 'left-out',
    }))
    // A browser runs no cell, so it needs none of the commands that the cell's index loads.
    build.onResolve({ filter: /^\.\/[\w-]+\.ts$/ }, ({ path, resolveDir }) =>
      basename(resolveDir) === 'cell-state' ? { path: join(resolveDir, path), sideEffects: false } : undefined,
    )
    // This test double of libp2p would bring another copy of cborg.
    build.onLoad({ filter: /utils.dist.src.mock-muxer\.js$/ }, () => ({ contents: 'export let mockMuxer' }))
    // Nobody gives gossipsub a register for its metrics.
    build.onLoad({ filter: /gossipsub.dist.src.metrics\.js$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace(
        /^export function getMetrics\(.*?^\}/ms,
        'export function getMetrics() {}',
      ),
    }))
    build.onResolve({ filter: /\/host\/catalog\.ts$/ }, ({ path, importer }) =>
      importer.endsWith('limit-rules.ts') ? { path, namespace: 'limits' } : undefined,
    )
    build.onLoad({ filter: /./, namespace: 'limits' }, async () => ({ contents: await limitsModule() }))
    // As CommonJS, of which esbuild does not ask that it has each name.
    build.onLoad({ filter: /./, namespace: 'left-out' }, () => ({ contents: 'module.exports = {}' }))
    // Of a module that is imported as a whole, only what is used is kept.
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      loader: 'ts',
      contents: withDirectImports(readFileSync(path, 'utf8'), path).replace(
        `import { z } from 'zod'`,
        `import * as z from 'zod'`,
      ),
    }))
  },
}

/**
 * A browser cannot load the features, so it gets their rules for limited members as data. It does not use the gossip
 * topics whose rules must read a message, and refuses them.
 */
async function limitsModule() {
  const { FEATURES } = await import('../../node/features.ts')
  const rules = (kind) =>
    JSON.stringify(
      FEATURES.flatMap(({ limits }) => Object.entries(limits?.[kind] ?? {})).filter(([, one]) => !one.namesIn),
    )
  return `const RULES = { streams: new Map(${rules('streams')}), gossip: new Map(${rules('gossip')}) }
    export const declaredLimits = (kind) => RULES[kind]`
}
