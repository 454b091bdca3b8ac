// The cases are generated from the tables of verbs and routes, and run in this process.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readFile } from 'node:fs/promises'
import { loadRoutes } from '../../../node/app/start/api-document.ts'
import { refuseDroppedOptions } from '../../../node/app/start/dropped-options.ts'
import { VERBS } from '../../../node/app/start/verb-table.ts'
import { createProgram } from '../../../node/base/cli/program.ts'
import { listWords, verbIn } from '../../../node/base/cli/typed-words.ts'
import { kindOfParam, readQuery } from '../../../node/base/http/query-text.ts'
import { JSON_TYPE } from '../../../node/base/http/route.ts'
import { orUndefined } from '../../../protocols/shared/errors.ts'
import { openRpc } from '../../helpers/api/rpc.ts'
import { ask } from '../../helpers/api/start-api.ts'
import { memoryIo } from '../../helpers/memory-io.ts'
import { Stage } from '../../helpers/processes.ts'
import { Receiver } from '../../helpers/servers/receiver.ts'
import { createWholeProgram } from '../../helpers/whole-program.ts'
import { createHost } from '../../unit/base/http/toolkit.ts'
import { Scene } from '../../verbs/scene.ts'

const SAMPLES = [
  '1 2',
  '1d 2d',
  '1s 2s',
  '0.1 0.2',
  'mon tue',
  'test small',
  '/dev/a /dev/b',
  '1Hz 2Hz',
  '1/d 2/d',
  '8000 9000',
  'k=1 k=2',
  'a=1 b=2',
]

const listVerbs = (group) => group.commands.flatMap((one) => [...(one._actionHandler ? [one] : []), ...listVerbs(one)])

/** Returns the pairs of values that an option or an argument accepts. */
function findSamples({ argChoices, parseArg = String }): string[][] {
  if (argChoices) return [[argChoices[0], argChoices.at(-1)]]
  const pairs = SAMPLES.map((pair) => pair.split(' '))
  const accepted = pairs.filter((pair) => pair.every((text) => orUndefined(() => parseArg(text)) !== undefined))
  return accepted.filter(([text], at) => at === 0 || (parseArg !== String && text.includes('=')))
}

/** Returns the shortest line that calls a verb. */
function buildLine(verb, without?): string[] {
  const places = verb.registeredArguments.map((one) => findSamples(one)[0]?.[0] ?? '1')
  const needed = verb.options.filter((one) => one.mandatory && one !== without)
  return [...listWords(verb), ...places, ...needed.flatMap((one) => [one.long, findSamples(one)[0][0]])]
}

/** Parses a line with a verb whose action only records its options. */
async function parse(line: string[]) {
  const [program, io] = [createProgram(), memoryIo()]
  await (await VERBS[line[0]]()).register(program, io)
  const verb = verbIn(program, line)
  let options, error
  for (const argument of verb.registeredArguments) argument.argParser(String)
  verb.action(() => void (options = verb.optsWithGlobals()))
  refuseDroppedOptions(program, line)
  await program.parseAsync(line, { from: 'user' }).catch((thrown) => (error = thrown))
  return { options, error }
}

describe('the options of all verbs and routes', () => {
  let stage: Stage, program, verbs
  before(async () => {
    ;[stage, program] = [await Stage.open(), await createWholeProgram(memoryIo())]
    verbs = listVerbs(program)
  })
  after(() => stage.close())

  it('add up when they are repeated, or are refused', async () => {
    const path = program.options.find(({ long }) => long === '--path')
    for (const verb of verbs)
      for (const option of [path, ...verb.options].filter((one) => one.required || one.optional)) {
        assert.ok(findSamples(option).length > 0, `add a sample for ${listWords(verb)} ${option.long}`)
        for (const [first, last] of findSamples(option).filter(([a, b]) => a !== b)) {
          const line = [...buildLine(verb, option), option.long, first, `${option.long}=${last}`]
          const { options, error } = await parse(line)
          const [value, about] = [options?.[option.attributeName()], `${line.join(' ')}: ${error}`]
          if (error) assert.match(error.message, /more than once|only one/, about)
          else assert.ok(typeof value === 'object' && Object.keys(value).length >= 2, about)
        }
      }
  })

  it('are refused in JSON if --json follows the repeat', async () => {
    const { stderr } = await stage.kairos('none', 'pin ls --timeout 1 --timeout 2 --json'.split(' '))
    assert.match(JSON.parse(stderr).error.message, /^--timeout is given/)
  })

  it('are refused in two spellings, as opposites and from a group, but not with the same value', async () => {
    for (const [line, wanted] of Object.entries({
      'pin add x --rmin 1 --replication-min 2': /--rmin or --replication-min is given/,
      'pin add x --public --no-public': /--public or --no-public is given/,
      'function deploy a b --no-allow --allow x': /--no-allow or --allow is given/,
      'function deploy a b --secret K=@a --secret K=@b': /--secret K is given/,
      'pin rm x --timeout 1 --timeout 2': /--timeout is given/,
      'memory snapshot --peer a': /--peer has no effect/,
      'signal erase a --from 1h --from 1h --where a=1 --where b=1 --where a=1 -y -y': /^$/,
    })) {
      assert.match((await parse(line.split(' '))).error?.message ?? '', wanted)
    }
  })

  it('run nothing with help, with --help, or with a --dry-run that the verb lacks', async () => {
    const api = await Receiver.open()
    const run = (...line) => stage.kairos('none', ['--api', api.url, '--token', 't', ...line])
    try {
      for (const verb of verbs) {
        const line = buildLine(verb)
        for (const { code, stdout } of [await run('help', ...line), await run(...line, '--help')])
          assert.ok(code === 0 && stdout.startsWith('Usage: kairos '), line.join(' '))
        if (!verb.options.some(({ long }) => long === '--dry-run'))
          assert.equal((await run(...line, '--dry-run')).code, 128, line.join(' '))
      }
      for (const line of ['member rm a --reason --help', 'member rm a --reason --dry-run', 'config set name --dry-run'])
        assert.equal((await run(...line.split(' '))).code, 128, line)
      assert.deepEqual([api.requests, existsSync(stage.path('none'))], [[], false])
    } finally {
      api.close()
    }
  })

  it('add up in a query or are refused, as is a repeated JSON key', async () => {
    const routes = await loadRoutes()
    // The server has no handlers, so no call has an effect.
    const server = createHost().serve({ routes, handlers: [] })
    await server.start()
    try {
      for (const route of routes) {
        const { method, accepts, params } = route
        const path = route.path.replace(/\{\w+\}|\*/g, 'x')
        const check = async (query: string, body?: string) => {
          const answer = await ask(server, path + query, { method, headers: { 'content-type': accepts[0] }, body })
          assert.match(answer.body, /k: give it only once/, `${method} ${path}`)
        }
        if (accepts.includes(JSON_TYPE)) await check('', '{"where":{"k":"1","k":"2"}}')
        else
          for (const [name, schema] of Object.entries(params.shape)) {
            const read = () => readQuery(route, [...new URLSearchParams(`${name}=1&${name}=2`)])[name]
            if (route.repeatsLists && kindOfParam(schema) === 'list') assert.deepEqual(read(), ['1', '2'])
            else assert.throws(read, /only once/)
            if (kindOfParam(schema) === 'object') await check(`?${name}=${encodeURIComponent('{"k":"1","k":"2"}')}`)
          }
      }
      const narrowed = { method: 'DELETE', headers: { 'content-length': '12' }, body: '{"path":"a"}' }
      assert.match((await ask(server, '/api/v1/folders/x/trash', narrowed)).body, /not in the body/)
    } finally {
      await server.stop()
    }
  })

  describe('on a node', () => {
    let scene: Scene, table: string
    const run = (line: string) => stage.kairos(scene.node, line.split(' '))
    const did = (line: string) => scene.did(...line.split(' '))
    const listRooms = async (flags = '') => (await did(`signal series home${flags}`)).match(/(?<=room=)\w+/g)
    before(async () => {
      scene = new Scene(stage)
      scene.node = await scene.lone()
      table = await scene.file(`time,value\n${new Date(Date.now() - 600_000).toISOString()},1\n`)
      await did('signal add home --push --series --keep 1d')
      for (const room of ['bath', 'bed']) await did(`signal import home ${table} --tag room=${room} --tag floor=1`)
    })

    it('erase nothing with two values of one tag, and narrow a selection with different tags', async () => {
      const { code, stderr } = await run('signal erase home --where room=bed --where room=bath --yes')
      assert.deepEqual([code, await listRooms()], [128, ['bath', 'bed']])
      assert.match(stderr, /--where room is given more than once/)
      assert.deepEqual(await listRooms(' --where room=bath --where floor=1'), ['bath'])
    })

    it('delete nothing for a repeated key in JSON-RPC', async () => {
      const read = async (name: string) => (await readFile(stage.path(scene.node, name), 'utf8')).trim()
      const rpc = await openRpc(await read('api'), await read('api.token'))
      rpc.write('{"jsonrpc":"2.0","id":9,"method":"kv.delete","params":{"key":"a","key":"b"}}')
      assert.equal((await rpc.response(9)).error.message, 'key: give it only once')
      rpc.close()
    })

    it('need a token that covers each value that counts', async () => {
      await did('space create plans')
      const rights = '--allow reg.write:plans/a --allow readings.read:home --where room=bath'
      const token = await did(`token create guest ${rights} -q`)
      for (const [line, code] of Object.entries({
        'signal series home --where room=bath --where floor=1': 0,
        'signal series home --where room=bed': 8,
        'reg set plans/a 1': 0,
        'reg set plans/a 1 --with plans/b=1 --with plans/a2=1': 8,
        'reg set plans/a 1 --with plans/a2=1 --with plans/b=1': 8,
      }))
        assert.equal((await run(`${line} --token ${token}`)).code, code, line)
    })

    it('change nothing with --dry-run, even beside --yes', async () => {
      await scene.member('two')
      await mkdir(stage.path('notes'))
      await did(`folder add ${stage.path('notes')}`)
      const read = async (line: string, key: string) => JSON.parse((await run(`${line} --json`)).stdout)[key]
      const readPlan = () => did('cell recover --dry-run --json')
      const countMembers = async () => (await read('member ls', 'members')).length
      // Each case has its arguments, a look at what the verb would change, and the node on which it runs.
      const cases = {
        'signal import': [`home ${table} --tag room=hall`, listRooms],
        'folder share': ['notes two --yes', async () => (await read('folder status notes', 'members')).length],
        'stable check': ['--without two --allow-pause', () => read('stable release two', 'hadLease')],
        'member replace': ['two --yes', () => run('member replace two --cancel')],
        'member rm': ['two', countMembers],
        'peer rm': ['two', countMembers],
        recover: ['--stolen two --yes', countMembers],
        join: [await did('invite -q'), () => existsSync(stage.path('new')), 'new'],
        up: [`${await did('invite -q')} --no-service`, () => existsSync(stage.path('new')), 'new'],
        'cell recover': ['--yes', () => stage.stopAllBut([]).then(readPlan)],
      }
      const offering = verbs.filter(({ options }) => options.some(({ long }) => long === '--dry-run'))
      // `learn join` needs three operators, so test/integration/extras/compute/learn.test.ts has its case.
      assert.deepEqual(
        new Set(offering.map((verb) => listWords(verb).join(' '))),
        new Set([...Object.keys(cases), 'learn join']),
      )
      for (const [verb, [args, look, node = scene.node]] of Object.entries(cases)) {
        const before = await look()
        const { stdout, stderr } = await stage.kairos(node, `${verb} ${args} --dry-run`.split(' '))
        assert.ok(stdout !== '' && before !== undefined, `${verb}: ${stderr}`)
        assert.deepEqual(await look(), before, verb)
      }
    })
  })
})
