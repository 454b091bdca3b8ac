import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createContext, runInContext } from 'node:vm'
import { build } from 'esbuild'
import type { Exported } from './command.ts'
import { fail, must, ROOT, say } from './tools.ts'

const EXAMPLES = ['node.ts', 'client.ts', 'coherence.ts', 'verify.ts']
/** What a page has and JavaScript alone has not; nothing of Node. */
const OF_A_PAGE = { TextDecoder, TextEncoder, URL, console }
const STRICT = ['--noEmit', '--strict', '--target', 'es2024', '--module', 'nodenext']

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

/** Runs the examples of docs/operate/packages.md against the installed package, in Node and as a page would. */
export async function checkLibraries(app: string, exported: Exported): Promise<void> {
  writeExamples(app)
  checkTypes(app)
  const computed = inNode(app, exported)
  const { steady, noise, epoch } = JSON.parse(computed)
  if (!steady.collapsed || noise.collapsed || !(epoch.signed > 2 / 3)) fail(`the examples give ${computed}`)
  const { result, kilobytes } = await inPage(app, exported)
  if (result !== computed) fail(`a page computes ${result}\nand Node ${computed}`)
  say(`the libraries work in Node and, as a bundle of ${kilobytes} kB, in a page: ${result}`)
}

function writeExamples(app: string): void {
  const page = readFileSync(join(ROOT, 'docs/operate/packages.md'), 'utf8')
  const found = [...page.matchAll(/^```ts\n(\/\/ (\S+)\n[^]*?)^```$/gm)]
  const names = found.map(([, code = '', name = '']) => {
    writeFileSync(join(app, name), code)
    return name
  })
  if (names.join() !== EXAMPLES.join()) fail(`docs/operate/packages.md has the examples ${names.join()}`)
}

/** A page's have no types of Node to lean on, and every declaration behind them is checked too. */
function checkTypes(app: string): void {
  const tsc = (...args: string[]) =>
    must(
      spawnSync(process.execPath, [join(ROOT, 'node_modules/typescript-native/bin/tsc'), ...STRICT, ...args], {
        cwd: app,
      }),
    )
  writeFileSync(join(app, 'mistakes.ts'), MISTAKES)
  tsc('--lib', 'es2024,dom,esnext.disposable', 'client.ts', 'mistakes.ts', 'coherence.ts', 'verify.ts')
  tsc('--typeRoots', join(ROOT, 'node_modules/@types'), '--types', 'node', 'node.ts')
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
