import { expect } from 'chai'
import type { Command } from 'commander'
import { execFile } from 'node:child_process'
import { cp, mkdir, symlink, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { verbIn } from '../../../node/base/cli/typed-words.ts'
import { FEATURES } from '../../../node/features.ts'
import { FAKED_FEATURES } from '../../helpers/api/routes.ts'
import { createWholeProgram } from '../../helpers/whole-program.ts'
import { kairosHere } from '../../helpers/here.ts'
import { BIN, cleanEnv, ROOT } from '../../helpers/kairos.ts'
import { memoryIo } from '../../helpers/memory-io.ts'
import { fakeNode, temporaryDirectory, writeApi } from '../../helpers/node-directory.ts'

const run = promisify(execFile)

/** Need a real node, ticket, epoch, glyph or journal: the tests of these run them. */
const ELSEWHERE = [
  'kairos backup',
  'kairos pin update',
  'kairos query sql',
  'kairos recover',
  'kairos restore',
  'kairos cat @site',
  'kairos cell recover',
  'kairos cell rejoin',
  'kairos coherence history --from 7d --svg',
  'kairos diff',
  'kairos get @survey',
  'kairos ls -r',
  'kairos glyph',
  'kairos run',
  // These must never reach the service manager of this machine.
  'kairos service',
  'kairos up',
  // It must never reach a router or an authority.
  'kairos https setup',
  'kairos invite --operator',
  'kairos invite --require-tpm',
  'kairos invite ls',
  'kairos invite rm',
  'kairos join',
  'kairos key seal',
  'kairos key unseal',
  'kairos epoch verify',
  'kairos journal export',
  'kairos journal ls --',
  'kairos journal order',
  'kairos journal prove',
  'kairos journal tail',
  'kairos journal verify',
  'kairos leave --operator',
  'kairos mcp',
  'kairos member release',
  'kairos member rename',
  'kairos member replace',
  'kairos memory',
  'kairos name verify',
  'kairos time',
  'kairos validator move found',
  'kairos validator move resolution',
  'kairos validator prove',
  'kairos validator remove-site',
  'kairos witness ls',
]
/** The fake node has hardly any of the features that are loaded on demand. test/verbs/ runs their verbs on real nodes. */
const ON_DEMAND_VERBS = FEATURES.flatMap((one) => (FAKED_FEATURES.includes(one) ? [] : Object.keys(one.verbs ?? {})))
const ON_DEMAND_FLAGS = / --(public|outside|stolen|folder|with|peer|share)\b/
/** The fake node has no versions. test/simulated/names.test.ts reads and changes real ones. */
const READS_VERSIONS = /^kairos (?!add ).*\b(survey|notes\.txt|IMG_\w+)\b/

const needsRealNode = ({ verb, line }: Example): boolean =>
  ELSEWHERE.some((start) => line.startsWith(start)) ||
  ON_DEMAND_VERBS.includes(verb.split(' ')[1]!) ||
  ON_DEMAND_FLAGS.test(line) ||
  READS_VERSIONS.test(line)

/** The words of a line that is one command, as a shell would give them. */
const wordsOf = (line: string): string[] =>
  [...line.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)].map(([, double, single, plain]) => double ?? single ?? plain!)

interface Example {
  verb: string
  line: string
}

/** The examples in the help of a command and of all below it. */
function examplesOf(command: Command, path: string): Example[] {
  let help = ''
  command.configureOutput({ writeOut: (text) => (help += text) })
  command.outputHelp()
  const own = help.split('\nExamples:\n')[1] ?? ''
  const lines = [...own.matchAll(/^ {2}\$ (.+)$/gm)].map(([, line]) => ({ verb: path, line: line ?? '' }))
  return [...lines, ...command.commands.flatMap((inner) => examplesOf(inner, `${path} ${inner.name()}`))]
}

function pathsOf(command: Command, path: string): string[] {
  return command.commands.flatMap((inner) => [`${path} ${inner.name()}`, ...pathsOf(inner, `${path} ${inner.name()}`)])
}

const program = await createWholeProgram(memoryIo())
const examples = program.commands.flatMap((command) => examplesOf(command, `kairos ${command.name()}`))

describe('examples in the help', () => {
  let template: Awaited<ReturnType<typeof temporaryDirectory>>

  before(async () => {
    template = await temporaryDirectory()
    const { path } = template
    await kairosHere(['init', '--profile', 'test', '--path', join(path, 'node')])
    for (const [name, cell] of [
      ['alpha-1', 'alpha'],
      ['beta-1', 'beta'],
    ] as const) {
      const args = ['init', '--founder', '--name', name, '--cell', cell, '--path', join(path, name)]
      await writeFile(join(path, `${name}.json`), (await kairosHere(args)).stdout)
    }
    for (const name of ['photos', 'survey']) await mkdir(join(path, name))
    await writeFile(join(path, 'photos', 'one.jpg'), 'x')
    await writeFile(join(path, 'hello.txt'), 'hello')
    await writeFile(join(path, 'photos.car'), 'blocks')
    await symlink(join(ROOT, 'bootstrap'), join(path, 'bootstrap'))
    await mkdir(join(path, 'bin'))
    await symlink(BIN, join(path, 'bin', 'kairos'))
  })
  after(() => template.remove())

  /** In this process, which is in the directory meanwhile. @returns what it printed */
  const did = async (line: string, directory: string, env: NodeJS.ProcessEnv): Promise<string> => {
    const before = process.cwd()
    process.chdir(directory)
    try {
      const { code, stdout, stderr } = await kairosHere(wordsOf(line).slice(1), { env })
      expect(code, stderr).to.equal(0)
      return stdout
    } finally {
      process.chdir(before)
    }
  }

  it('are there for every verb', () => {
    const explained = new Set(examples.map(({ verb }) => verb))
    expect(pathsOf(program, 'kairos').filter((path) => !explained.has(path))).to.deep.equal([])
  })

  it('use only flags that their verb has', () => {
    const flagsOf = (command: Command): string[] => [
      ...command.options.map(({ long }) => long!),
      ...command.commands.flatMap(flagsOf),
    ]
    const unknown = examples.filter(needsRealNode).flatMap(({ line }) =>
      [...line.matchAll(/kairos (\w+)(.*?)(?= -- |[|&)]|$)/g)].flatMap(([, verb, rest]) => {
        const known = [...program.options.map(({ long }) => long), ...flagsOf(verbIn(program, [verb!]))]
        return (rest!.match(/(?<= )--[\w-]+/g) ?? [])
          .filter((flag) => !known.includes(flag))
          .map((flag) => `${line}: ${flag}`)
      }),
    )
    expect(unknown).to.deep.equal([])
  })

  for (const { verb, line } of examples.filter((example) => !needsRealNode(example)))
    it(`${verb}: ${line}`, async () => {
      const node = await fakeNode({ stop: () => void node.api.stop() })
      try {
        const work = join(node.path, 'work')
        await cp(template.path, work, { recursive: true, verbatimSymlinks: true })
        const home = line.startsWith('kairos init') ? join(work, 'fresh') : join(work, 'node')
        if (home.endsWith('node')) await writeApi(home, node.url)
        const PATH = [join(work, 'bin'), dirname(process.execPath), process.env['PATH']].join(delimiter)
        // The default port may be taken on this machine.
        const env = cleanEnv({ PATH, KAIROS_PATH: home, KAIROS_API_PORT: '0' })
        const isForShell = /[|&]/.test(line)
        const stdout = isForShell
          ? (await run('sh', ['-c', line], { cwd: work, env })).stdout
          : await did(line, work, env)
        if (!/ -o | --bundle /.test(line)) expect(stdout).not.to.equal('')
        if (line.includes('--json') && !/query|log tail|--all/.test(line)) JSON.parse(stdout)
      } finally {
        await node.stop()
      }
    })
})
