import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect } from 'chai'
import { until } from '../../../../helpers/until.ts'
import { startPortable } from '../../../../../node/extras/compute/sandbox/esbuild.ts'
import { packScript, Sandbox } from '../../../../../node/extras/compute/sandbox/index.ts'
import { runScript } from '../../../../helpers/compute/scripts.ts'
import { writeTree } from '../../../../helpers/content/gateway.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const OPTIONS = { paths: { '@/*': ['./*'] }, jsx: 'react-jsx', jsxImportSource: 'hono/jsx' }

inFull.describe('the packing of a script', () => {
  const sandbox = new Sandbox()
  let root = ''
  before(async () => {
    root = await writeTree(await mkdtemp(join(tmpdir(), 'kairos-pack-')), {
      'node_modules/old/index.js': 'exports.fail = () => { throw new RangeError("no") }',
      'tsconfig.json': JSON.stringify({ compilerOptions: OPTIONS }),
      'errors.ts': 'export class Refusal extends Error {}\nexport interface Shape {}\nexport { Hono } from "hono"',
    })
    await symlink(resolve('node_modules/hono'), join(root, 'node_modules/hono'), 'junction')
  })
  after(() => Promise.all([sandbox.stop(), rm(root, { recursive: true })]))

  async function pack(source: string | Buffer, name = 'a.ts') {
    await writeFile(join(root, name), source)
    return packScript(join(root, name))
  }
  const run = async (source: string, name?: string) => runScript(sandbox, await pack(source, name))

  it('leaves texts alone, and makes one module of a file that has two names', async () => {
    const source = `import { Hono } from 'hono'
      import { getCookie } from 'hono/cookie'
      import * as direct from './errors'
      import * as aliased from '@/errors'
      export default async () => [\`Hello from "hono"\`, Hono === direct.Hono, direct.Refusal === aliased.Refusal,
        typeof getCookie, typeof (await import('hono/cookie')).setCookie]`
    expect(await run(source)).to.deep.equal(['Hello from "hono"', true, true, 'function', 'function'])
  })

  it('translates enums, parameter properties, imports of types and JSX', async () => {
    const source = `import { Shape } from './errors.js'
      enum Size { Small = 2 }
      class Refusal implements Shape { constructor(readonly size: Size) {} }
      export default () => [String(<p id="a">{new Refusal(Size.Small).size}{'<'}</p>), Refusal.name]`
    expect(await run(source, 'a.tsx')).to.deep.equal(['<p id="a">2&lt;</p>', 'Refusal'])
  })

  it('names the line of the source in a failure and in a stack', async () => {
    expect(await run('import { fail } from "old"\n\nexport default () => [fail()]')).to.equal('a.ts:3: RangeError: no')
    const [stack] = await run('import "hono"\ntype A = 1\n\nexport default () => [new Error().stack]')
    expect(stack).to.include('a.ts:4:')
  })

  it('says what is wrong with an import or a file, and where', async () => {
    const refusal = (source: string | Buffer) => pack(source).catch(({ message, hint }) => `${message}; ${hint}`)
    expect(await refusal('\nimport "@no/such/file"')).to.match(/a\.ts:2: cannot import "@no.*npm install @no\/such`/)
    expect(await refusal('import "~/gone"')).to.include('`paths` in tsconfig.json')
    expect(await refusal('import "node:fs"')).to.include('without the modules of Node')
    expect(await refusal('import "./gone.ts"')).to.include('a.ts:1: the file "./gone.ts" does not exist')
    expect(await refusal(Buffer.from('export default () => "grün"', 'latin1'))).to.include('is not UTF-8')
  })

  it('imports any file as text or as bytes, and says so when the attribute is missing', async () => {
    await writeTree(root, { 'a.csv': 'a,b' })
    const source = (attribute: string) => `import data from './a.csv' ${attribute}\nexport default () => [...data]`
    expect(await run(source('with { type: "text" }'))).to.deep.equal(['a', ',', 'b'])
    expect(await run(source('with { type: "bytes" }'))).to.deep.equal([97, 44, 98])
    expect(await pack(source('')).catch(({ hint }) => hint)).to.include('with { type: "text" }')
  })

  it('ends the process of esbuild when it has packed, and starts it again for the next script', async () => {
    const children = []
    const onSpawn = ({ process: child }) => children.push(child)
    subscribe('child_process', onSpawn)
    try {
      for (const source of ['export default 1', 'export default (']) await pack(source).catch(() => undefined)
    } finally {
      unsubscribe('child_process', onSpawn)
    }
    expect(children).to.have.length(2)
    await until(() => children.every((child) => child.exitCode !== null || child.signalCode !== null))
  })

  it('has a build of esbuild that needs neither a native program nor Node on the PATH', async () => {
    const { PATH } = process.env
    process.env.PATH = ''
    const esbuild = await startPortable().finally(() => (process.env.PATH = PATH))
    const { code } = await esbuild.transform('let a: 1', { loader: 'ts' }).finally(esbuild.stop)
    expect(code).to.equal('let a;\n')
  })
})
