import { expect } from 'chai'
import { build } from 'esbuild'
import { spawnSync } from 'node:child_process'
import { copyFile, mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { runInThisContext } from 'node:vm'
import { bundle } from '../../../bootstrap/build/bundle.js'
import { required } from '../../../bootstrap/build/bundle-script.js'
import { inFull } from '../../helpers/in-full.ts'

const BIN = join(import.meta.dirname, '../../../node/bin.js')
const FRESH_BUNDLE = join(import.meta.dirname, '../../../node/fresh-bundle.js')
const SCRIPT = join(import.meta.dirname, '../../../node_modules/.cache/kairos/script.js')

describe('the bundle that a checkout starts', () => {
  let root: string
  beforeEach(async () => void (root = await mkdtemp(join(tmpdir(), 'kairos-bundle-'))))
  afterEach(() => rm(root, { recursive: true }))

  it('has a script whose modules are all wrapped under one key', async () => {
    await bundle()
    const script = await readFile(SCRIPT, 'latin1')
    const keys = script.matchAll(/__(?:esm|commonJS)\([^"]*"([^"]*)"/g).map(([, key]) => key)
    expect([...new Set(keys)]).to.deep.equal(['module'])
  })

  it('gives a script the same exports of a package outside it that a module would get', async () => {
    const entry = join(root, 'entry.mjs')
    const packages = {
      modern: ['index.mjs', 'export default "first"; export const named = "second"'],
      common: ['index.cjs', 'exports.__esModule = true; exports.named = "third"'],
    }
    for (const [name, [main, text]] of Object.entries(packages)) {
      await mkdir(join(root, 'node_modules', name), { recursive: true })
      await writeFile(join(root, 'node_modules', name, 'package.json'), JSON.stringify({ main }))
      await writeFile(join(root, 'node_modules', name, main), text)
    }
    await writeFile(
      entry,
      `import modern, { named } from 'modern'
      import common, { named as other } from 'common'
      export const seen = [modern, named, common.named, other]`,
    )
    const plugins = [required(Object.keys(packages))]
    const { outputFiles } = await build({ entryPoints: [entry], bundle: true, format: 'cjs', write: false, plugins })
    const script = { exports: {} }
    runInThisContext(`(require, module) => {${outputFiles[0].text}}`)(createRequire(entry), script)
    expect(script.exports.seen).to.deep.equal(['first', 'second', 'third', 'third'])
  })

  inFull.it('runs a small command without the parts of Node that are slow to load', async () => {
    await bundle()
    const listLoaded = `data:text/javascript,process.on('exit', () => console.log(process.moduleLoadList.join()))`
    const args = ['--import', listLoaded, BIN, '--path', root, 'status']
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    expect(stderr).to.include('E_NODE_NOT_RUNNING')
    expect(stdout).to.include('NativeModule fs/promises')
    expect(stdout).not.to.match(/NativeModule (child_process|crypto|worker_threads|internal\/process\/report)\b/)
  })

  it('is fresh until a file that it was made of is changed or gone', async () => {
    for (const folder of ['node', 'node_modules/.cache/kairos']) await mkdir(join(root, folder), { recursive: true })
    await copyFile(FRESH_BUNDLE, join(root, 'node/fresh-bundle.mjs'))
    const { freshBundle } = (await import(pathToFileURL(join(root, 'node/fresh-bundle.mjs')).href)) as {
      freshBundle: () => URL | undefined
    }
    const source = join(root, 'node/main.ts')
    const make = async () => {
      await writeFile(source, 'what it does')
      const madeOf = { 'node/main.ts': (await stat(source)).mtimeMs }
      await writeFile(join(root, 'node_modules/.cache/kairos/made-of.json'), JSON.stringify(madeOf))
    }
    expect(freshBundle()).to.equal(undefined)
    await make()
    expect(freshBundle()?.pathname).to.match(/\/node_modules\/\.cache\/kairos\/main\.js$/)
    await writeFile(source, 'what it does now')
    expect(freshBundle()).to.equal(undefined)
    await make()
    await rm(source)
    expect(freshBundle()).to.equal(undefined)
  })
})
