// These tests count what the bundled program evaluates. V8's coverage tells them, so they measure no time.
import { expect } from 'chai'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { bundle } from '../../../bootstrap/build/bundle.js'
import { kairos } from '../../helpers/kairos.ts'
import { Stage } from '../../helpers/processes.ts'

/** Raise a limit only for what every node needs before it is ready. */
const MOST = { modules: 2520, routes: 37 }

interface Script {
  url: string
  functions: { functionName: string; ranges: { count: number }[] }[]
}

describe('what the program loads', function () {
  this.timeout(180_000)
  let stage: Stage
  before(async () => {
    await bundle()
    stage = await Stage.open()
  })
  after(() => stage.close())

  /** Runs a process with the given variables to its end. @returns the files of the bundle that it has evaluated */
  async function evaluated(name: string, run: (env: NodeJS.ProcessEnv) => Promise<unknown>): Promise<Script[]> {
    const folder = stage.path(`coverage-${name}`)
    // V8 does not count the calls of code that comes from a cache.
    await run({ NODE_V8_COVERAGE: folder, NODE_DISABLE_COMPILE_CACHE: '1' })
    const reports = await Promise.all((await readdir(folder)).map((file) => readFile(join(folder, file), 'utf8')))
    const scripts = reports.flatMap((report) => (JSON.parse(report) as { result: Script[] }).result)
    return scripts.filter(({ url }) => url.includes('/.cache/kairos/'))
  }

  const filesOf = async (...args: string[]): Promise<string[]> =>
    (await evaluated(args.join('-').replaceAll('/', ''), (env) => kairos(args, { env }))).map(({ url }) => url)

  it('is no verb for a mistyped command, the overview or --version', async () => {
    const version = await filesOf('version')
    for (const args of [['verzion'], ['qeury', '--all'], ['help'], ['--version']]) {
      const files = await filesOf(...args)
      expect(files.length, args.join(' ')).to.be.within(1, version.length - 1)
      expect(version).to.include.members(files)
    }
  })

  it('is nothing that only a node needs for the verbs that are used most', async () => {
    const cid = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
    const commands = ['status', `cat ${cid}`, `get ${cid}`, 'add -', 'pin ls', 'kv get key', 'query status --all']
    for (const command of commands) {
      const parts = await filesOf('--path', stage.path('nowhere'), ...command.split(' '))
      const names = (await Promise.all(parts.map((url) => readFile(new URL(url), 'latin1')))).join()
      expect(names, command).to.include('function runCommand(')
      expect(/function (callNode|callCell)\(/.exec(names)?.[1], command).to.equal(undefined)
    }
  })

  it('is no schema for the commands that move files', async () => {
    for (const command of ['cat notes.txt', 'get notes.txt', 'add -', 'pin ls']) {
      const parts = await filesOf('--path', stage.path('elsewhere'), ...command.split(' '))
      const names = (await Promise.all(parts.map((url) => readFile(new URL(url), 'latin1')))).join()
      expect(names.includes('"$ZodObject"'), command).to.equal(command === 'pin ls')
    }
  })

  it('is not the script of a node for a subcommand that is called run', async () => {
    const files = await filesOf('task', 'run', '--help')
    expect(files.filter((url) => url.endsWith('/script.js'))).to.deep.equal([])
    expect(files).not.to.deep.equal([])
  })

  it('is few modules and hardly any routes for a node that nobody asks', async () => {
    await stage.did('idle', ['init', '--profile', 'test'])
    const scripts = await evaluated('run', async (env) => (await stage.runApart('idle', [], { env })).stop())
    const { functions } = scripts.find(({ url }) => url.endsWith('/script.js'))!
    const calls = (name: string): number =>
      functions.reduce((sum, { functionName, ranges }) => sum + (functionName === name ? ranges[0]!.count : 0), 0)
    expect(calls('module')).to.be.within(1000, MOST.modules)
    expect(calls('defineRoute')).to.be.within(1, MOST.routes)
  })
})
