import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createContext, runInContext } from 'node:vm'
import { build, buildSync, type BuildOptions } from 'esbuild'
import type { Exported } from './command.ts'
import { fail, must, ROOT, say } from './tools.ts'

const EXAMPLES = ['node.ts', 'client.ts', 'coherence.ts', 'verify.ts']
/** What a page has and JavaScript alone has not; nothing of Node. */
const OF_A_PAGE = { TextDecoder, TextEncoder, URL, console }
const STRICT = ['--noEmit', '--strict', '--target', 'es2024', '--module', 'nodenext']

const NODE_TYPES = ['--typeRoots', join(ROOT, 'node_modules/@types'), '--types', 'node']
/** A block of TypeScript, and the name in its first line. */
const TS_BLOCK = /^```ts\n(\/\/ (\S+)\n[^]*?)^```$/m

/** What both Node and a page compute from the examples, given `file` (an epoch's bytes) and `meshId`. */
const COMPUTE = `({
  steady: coherenceOf(Array.from({ length: 600 }, (_, k) => (2 * Math.PI * k) / 10)),
  noise: coherenceOf(Array.from({ length: 600 }, (_, k) => k * k)),
  epoch: whatWasAgreed(Uint8Array.from(file), meshId),
})`

/** This fails to compile if the client's methods have no types. */
const MISTAKES = `import type { Mesh } from 'kairos-mesh/client'
export async function mistakes(mesh: Mesh) {
  // @ts-expect-error
  await mesh.names.set({ name: 'site' })
  // @ts-expect-error
  for await (const event of mesh.events()) event.cursor.toUpperCase()
}`

/** This fails to compile if the events, the values or the routes of a node have no types. */
const NODE_MISTAKES = `import type { KairosNode } from 'kairos-mesh'
export async function mistakes(node: KairosNode) {
  for await (const event of node.events()) {
    if (event.type === 'epoch') event.data.height.toFixed()
    // @ts-expect-error
    if (event.type === 'pin') event.data.height
  }
  // @ts-expect-error
  for await (const tSync of node.watchTSync()) tSync.value
  // @ts-expect-error
  await node.feed({ name: 'pulse', rhythm: 1 })
  // @ts-expect-error
  await (await node.routes()).names.set({ name: 'site' })
}`

const REQUIRED = `import type * as Kairos from 'kairos-mesh'
const { foundMesh }: typeof Kairos = require('kairos-mesh')
for (const other of ['client', 'coherence', 'verify']) require('kairos-mesh/' + other)
void foundMesh({ path: 'required', profile: 'test' }).then((node) => node.stop())`

/** Runs the examples of docs/operate/packages.md against the installed package, in Node and as a page would. */
export async function checkLibraries(app: string, exported: Exported): Promise<void> {
  writeExamples(app)
  checkTypes(app)
  checkPrograms(app)
  const computed = inNode(app, exported)
  const { steady, noise, epoch } = JSON.parse(computed)
  if (!steady.collapsed || noise.collapsed || !(epoch.signed > 2 / 3)) fail(`the examples give ${computed}`)
  const { result, kilobytes } = await inPage(app, exported)
  if (result !== computed) fail(`a page computes ${result}\nand Node ${computed}`)
  say(`the libraries work in Node and, as a bundle of ${kilobytes} kB, in a page: ${result}`)
}

function writeExamples(app: string): void {
  const page = readFileSync(join(ROOT, 'docs/operate/packages.md'), 'utf8')
  const found = [...page.matchAll(new RegExp(TS_BLOCK, 'gm'))]
  const names = found.map(([, code = '', name = '']) => {
    writeFileSync(join(app, name), code)
    return name
  })
  if (names.join() !== EXAMPLES.join()) fail(`docs/operate/packages.md has the examples ${names.join()}`)
}

/** A page's have no types of Node to lean on, and every declaration behind them is checked too. */
function checkTypes(app: string): void {
  writeFileSync(join(app, 'mistakes.ts'), MISTAKES)
  compile(app, '--lib', 'es2024,dom,esnext.disposable', 'client.ts', 'mistakes.ts', 'coherence.ts', 'verify.ts')
  compile(app, ...NODE_TYPES, 'node.ts')
}

function compile(cwd: string, ...args: string[]): void {
  const compiler = join(ROOT, 'node_modules/typescript-native/bin/tsc')
  must(spawnSync(process.execPath, [compiler, ...STRICT, ...args], { cwd }))
}

/** Compiles and runs the tutorial's first program. The README's runs as the bundle that the manual describes. */
function checkPrograms(app: string): void {
  const [tutorial, readme] = [join(app, 'tutorial'), join(app, 'readme')]
  const run = (cwd: string, file: string) => spawnSync(process.execPath, [file], { cwd, timeout: 240_000 })
  for (const [folder, page] of [
    [tutorial, 'docs/start/application.md'],
    [readme, 'README.md'],
  ] as const) {
    const [, code = '', name = ''] = TS_BLOCK.exec(readFileSync(join(ROOT, page), 'utf8')) ?? []
    mkdirSync(folder)
    writeFileSync(join(folder, name), code)
  }
  writeFileSync(join(app, 'node-mistakes.mts'), NODE_MISTAKES)
  writeFileSync(join(app, 'required.cts'), REQUIRED)
  compile(app, ...NODE_TYPES, 'tutorial/step.mts', 'readme/moment.mts', 'node-mistakes.mts', 'required.cts')
  const { stdout } = must(run(tutorial, 'step.mts'))
  if (!/calm.* [01]\.\d\d\.$/m.test(stdout)) fail(`the tutorial prints ${stdout}`)

  const bundling = {
    absWorkingDir: readme,
    entryPoints: ['moment.mts'],
    bundle: true,
    platform: 'node',
    format: 'esm',
  } satisfies BuildOptions
  buildSync({ ...bundling, external: ['kairos-mesh'], outfile: 'external.mjs' })
  if (!must(run(readme, 'external.mjs')).stdout.includes("mood: 'calm'")) fail('the README’s program remembers nothing')
  buildSync({ ...bundling, outfile: 'whole.mjs', logLevel: 'error' })
  const refusal = String(run(readme, 'whole.mjs').stderr)
  if (!refusal.includes('--external:kairos-mesh')) fail(`a bundle with the package in it says ${refusal}`)
  must(run(app, 'required.cts'))
  say('the programs of the tutorial and the README compile and run, and require() works')
}

function inNode(app: string, { file, meshId }: Exported): string {
  const program = `
    import { readFileSync } from 'node:fs'
    import { loadCoherence } from 'kairos-mesh/coherence'
    import { createLog, loadConfig, resolvePaths, startNode } from 'kairos-mesh'
    import { nameOfNode } from './client.ts'
    import { coherenceOf } from './coherence.ts'
    import { whoIsThere } from './node.ts'
    import { whatWasAgreed } from './verify.ts'
    const [file, meshId] = [readFileSync('${file}'), '${meshId}']
    const { engine } = await loadCoherence()
    if (engine === 'typescript') throw new Error('the kernels found no WebAssembly')
    const { name } = await whoIsThere('${join(app, 'home')}')
    if (name !== 'packed') throw new Error('the node calls itself ' + name)
    const paths = resolvePaths({ path: '${join(app, 'home')}' })
    const { config } = await loadConfig({ path: paths.config })
    const node = await startNode({ paths, config, log: createLog(config.logging) })
    const token = readFileSync(paths.apiToken, 'utf8').trim()
    const names = [await nameOfNode({ path: paths.root }), await nameOfNode({ url: node.api, token })]
    await node.stop()
    if (names.join() !== 'packed,packed') throw new Error('the client hears ' + names)
    console.log(JSON.stringify(${COMPUTE}))`
  writeFileSync(join(app, 'all.ts'), program)
  return must(spawnSync(process.execPath, ['all.ts'], { cwd: app }))
    .stdout.trim()
    .split('\n')
    .at(-1)!
}

/** Bundled for browsers, where an import of something that only Node has is an error, and run without Node's globals. */
async function inPage(app: string, { file, meshId }: Exported): Promise<{ result: string; kilobytes: number }> {
  const { outputFiles } = await build({
    stdin: {
      contents: `export * from './client.ts'\nexport * from './coherence.ts'\nexport * from './verify.ts'`,
      resolveDir: app,
    },
    bundle: true,
    minify: true,
    format: 'iife',
    globalName: 'page',
    platform: 'browser',
    write: false,
    logLevel: 'error',
  })
  const { text, contents } = outputFiles[0]!
  const page = createContext({ ...OF_A_PAGE, file: [...readFileSync(file)], meshId })
  const work = `;{ const { coherenceOf, whatWasAgreed } = page; JSON.stringify(${COMPUTE}) }`
  return { result: runInContext(text + work, page) as string, kilobytes: Math.round(contents.length / 1000) }
}
