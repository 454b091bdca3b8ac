// The pages that a node serves at `/` of its API and of its public port: from node/extras/app/page/browser into dist/page and
// dist/phone, each file also packed. `npm install`, `npm start` and `npm run build` do it.
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { BROWSERS, contentOf, TARGET } from './browsers.js'
import { withDirectImports } from './direct-imports.js'
import { buildLight } from './light.js'
import { roomStyles, withoutNodeGlobals } from './page-rules.js'

const SOURCE = fileURLToPath(new URL('../../node/extras/app/page/browser/', import.meta.url))
const DIST = fileURLToPath(new URL('../../dist/', import.meta.url))
const LIT = fileURLToPath(new URL('../../node_modules/lit/', import.meta.url))
/** What a person sees first. */
const FIRST = 'rooms/mesh/room.ts'
/** The palace's picture contains `three`, so the service worker does not fetch it in advance. */
const ON_DEMAND = /^scene-/
const ICONS = ['icon.svg', 'icon.png']

/** An install without development dependencies has nothing to build with: its nodes say so where the page is asked for. */
export async function buildPage() {
  const { build, stop } = await import('esbuild').catch(() => ({}))
  if (build === undefined || !existsSync(LIT)) return
  await buildLight(build, join(DIST, 'page'))
  await buildOne(build, SOURCE, join(DIST, 'page'), [], await buildViewer(build))
  await buildLight(build, join(DIST, 'phone'), join(SOURCE, 'phone/worker/main.ts'))
  // A phone can do nothing without its light node, so its service worker keeps that too.
  await buildOne(build, join(SOURCE, 'phone'), join(DIST, 'phone'), ['light.js'])
  // Its process would stay for as long as this one, with the memory that the largest bundle took.
  await stop()
}

/** @param beside - files that share the folder, and that the service worker does not keep */
async function buildOne(build, source, folder, further = [], beside = []) {
  const { FEATURES } = await import('../../node/features.ts')
  const styles = source === SOURCE ? [roomStyles(SOURCE, dirname(FIRST))] : []
  const { outputFiles, metafile } = await build({
    entryPoints: [
      ...['main.ts', 'page.css'].map((name) => ({ in: join(source, name), out: 'page' })),
      ...(source === SOURCE ? [{ in: join(source, 'rooms.css'), out: 'rooms' }] : []),
    ],
    outdir: folder,
    chunkNames: '[name]-[hash]',
    bundle: true,
    splitting: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    target: TARGET,
    legalComments: 'none',
    write: false,
    metafile: true,
    plugins: [withoutNode, directImports, withoutNodeGlobals, ...styles],
    define: { DECLARED_ROOMS: JSON.stringify(FEATURES.flatMap(({ rooms = [] }) => rooms)) },
  })
  const made = [
    ...ICONS.map((name) => [name, readFileSync(join(SOURCE, name))]),
    ['older.js', await buildOlder(build)],
    ['manifest.webmanifest', readFileSync(join(source, 'manifest.webmanifest'))],
    ...further.filter((name) => existsSync(join(folder, name))).map((name) => [name, readFileSync(join(folder, name))]),
    ...outputFiles.map((file) => [basename(file.path), contentOf(file)]),
  ]
  const index = withPreloads(readFileSync(join(source, 'index.html'), 'utf8'), metafile.outputs)
  const hash = createHash('sha256').update(index)
  for (const [name, bytes] of made) hash.update(name).update(bytes)
  const id = hash.digest('hex').slice(0, 16)
  const worker = await build({
    entryPoints: [join(source, 'service-worker.ts')],
    define: {
      FILES: JSON.stringify(['', ...made.flatMap(([name]) => (ON_DEMAND.test(name) ? [] : `page/${name}`))]),
      BUILD: JSON.stringify(id),
    },
    bundle: true,
    minify: true,
    target: TARGET,
    write: false,
    plugins: [withoutNodeGlobals],
  })
  const plain = [
    ...made.filter(([name]) => !further.includes(name)),
    ...beside,
    ['index.html', index.replace('</head>', `<meta name="build" content="${id}" /></head>`)],
    ['service-worker.js', worker.outputFiles[0].contents],
  ]
  const packed = plain.map(([name, bytes]) => [`${name}.gz`, gzipSync(bytes, { level: 9 })])
  const files = new Map([...plain, ...packed])
  mkdirSync(folder, { recursive: true })
  for (const [name, bytes] of files) writeFileSync(join(folder, name), bytes)
  // Of an earlier build; a page that is open may still ask for what has just been replaced, and is told to load again.
  for (const name of readdirSync(folder)) if (!files.has(name) && !name.startsWith('light.')) rmSync(join(folder, name))
}

/** This script runs before a page's modules, also in a browser that cannot read them. */
async function buildOlder(build) {
  const options = { bundle: true, minify: true, target: 'es2018', write: false }
  const define = { BROWSERS: JSON.stringify(BROWSERS) }
  return (await build({ entryPoints: [join(SOURCE, 'older.ts')], define, ...options })).outputFiles[0].contents
}

/** The viewer of links shares no chunk with a page, so that it stays small. */
async function buildViewer(build) {
  const { outputFiles } = await build({
    entryPoints: ['viewer.ts', 'viewer.css'].map((name) => join(SOURCE, 'viewer', name)),
    outdir: DIST,
    bundle: true,
    minify: true,
    format: 'esm',
    target: TARGET,
    legalComments: 'none',
    write: false,
    plugins: [withoutNodeGlobals],
  })
  return [
    ['viewer.html', readFileSync(join(SOURCE, 'viewer', 'index.html'))],
    ...outputFiles.map((file) => [basename(file.path), contentOf(file)]),
  ]
}

/** What a page checks by itself is the code of a node, but for its cryptography. */
const withoutNode = {
  name: 'without Node',
  setup: (build) =>
    build.onResolve({ filter: /^node:crypto$|\/shared\/signature\.ts$/ }, () => ({ path: join(SOURCE, 'crypto.ts') })),
}

const directImports = {
  name: 'direct imports',
  setup: (build) =>
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      loader: 'ts',
      contents: withDirectImports(readFileSync(path, 'utf8'), path),
    })),
}

/** A browser else learns of each module only when it has read the one that imports it. */
function withPreloads(html, outputs) {
  const isFirst = ([file, { entryPoint = '' }]) => file.endsWith('/page.js') || entryPoint.endsWith(FIRST)
  const needed = Object.entries(outputs)
    .filter(isFirst)
    .flatMap(([file, { imports }]) => [
      file,
      ...imports.flatMap(({ path, kind }) => (kind === 'import-statement' ? path : [])),
    ])
  const links = [...new Set(needed)].map((file) => `<link rel="modulepreload" href="page/${basename(file)}" />`)
  return html.replace('</head>', `${links.join('')}</head>`)
}

if (import.meta.main) void buildPage()
