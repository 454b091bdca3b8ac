import { mkdir, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { command } from '../../../helpers/compute/wasm-text.ts'
import { pinnedOnlyIfAsked } from '../../../helpers/content/add-flags.ts'

// test/long/extras/jobs.test.ts has the queue, idle jobs, lost nodes and checked results.
describe('jobs in a cell', () => {
  let cell: RealCell
  const path = (name: string) => cell.stage.path(name)
  const run = (name: string, ...flags: string[]) => cell.stage.json('a', ['job', 'run', path(`${name}.ts`), ...flags])

  before(async () => {
    cell = await RealCell.of(3)
    await writeFile(path('count.ts'), "export default async (job) => (await job.text('book')).split(/\\s+/).length")
    await writeFile(path('next.ts'), "export default async (job) => Number(await job.text('after/stdout')) + 1")
    await mkdir(path('books'))
    await writeFile(path('books/one'), 'one two three')
  })
  after(() => cell?.close())

  it('gives the result of --local, remembers and pins it, and feeds it to the next job', async () => {
    const book = ['-i', `book=${path('books/one')}`]
    const first = await run('count', ...book)
    expect(first).to.include({ state: 'done', stdout: '3\n', isRemembered: false })
    expect((await run('count', '--local', ...book)).result).to.equal(first.result)
    expect(await run('count', ...book)).to.include({ result: first.result, runtime: first.runtime, isRemembered: true })
    expect(first.runtime).to.include(`runtime 2, ICU ${process.versions.icu}`)
    expect((await run('next', '--after', first.id)).stdout).to.equal('4\n')
    expect(await cell.stage.did('a', ['pin', 'ls', first.result, '--json'])).to.include('"kind": "job"')
  })

  it('runs a random job anew each time, and compares none of its results', async () => {
    await writeFile(path('id.ts'), 'export default () => crypto.randomUUID()')
    const runs = [await run('id', '--random'), await run('id', '--random'), await run('id', '--random', '--local')]
    expect(new Set(runs.map(({ stdout }) => stdout)).size).to.equal(3)
    expect(runs[1]).to.include({ state: 'done', isRemembered: false })
    const refusal = async (...flags: string[]) =>
      (await cell.stage.kairos('a', ['job', 'run', path('id.ts'), ...flags])).stderr
    expect(await refusal()).to.include('only with --random')
    expect(await refusal('--random', '--rerun')).to.include('cannot be compared')
    expect(await refusal('--random', '--operators', '2')).to.include('cannot be compared')
  })

  it('gives each job of a module its own seed, which a rerun and --local share', async () => {
    await writeFile(
      path('dice.wasm'),
      command('(drop (call $random (i32.const 100) (i32.const 16))) (call $print (i32.const 16))'),
    )
    await writeFile(path('other'), 'four')
    const dice = async (...flags: string[]) =>
      (await cell.stage.json('a', ['job', 'run', path('dice.wasm'), ...flags])).result
    const inputs = (stdin: string) => ['-i', `books=${path('books')}`, '--stdin', path(stdin), '--fuel', '99999']
    const first = await dice(...inputs('books/one'))
    for (const flag of ['--rerun', '--local']) expect(await dice(...inputs('books/one'), flag), flag).to.equal(first)
    const others = [await dice(...inputs('other')), await dice(), await dice('--random'), await dice('--random')]
    expect(new Set([first, ...others]).size).to.equal(5)
  })

  const did = async (node: string, ...args: string[]) => (await cell.stage.did(node, args)).trim()
  const create = (subject: string, ...rights: string[]) =>
    did(
      'a',
      'token',
      'create',
      subject,
      ...['job.run', 'content.add', ...rights].flatMap((right) => ['--allow', right]),
    )

  it('lets a token with a prefix run a job and read its own result, but nobody else’s', async () => {
    const add = async (input: string, ...flags: string[]) =>
      (await cell.stage.did('a', ['add', '-Q', '-', ...pinnedOnlyIfAsked(flags)], { input })).trim()
    const [book, secret] = [await add('a b c d e'), await add('private')]
    const [shop, other] = [await create('shop', `content.read:${book}`), await create('other', `content.read:${book}`)]
    const own = await run('count', '-i', `book=${book}`, '--token', shop)
    expect(own).to.deep.include({ stdout: '5\n', submitters: ['token:shop'] })
    expect((await run('next', '--after', own.id, '--token', shop)).stdout).to.equal('6\n')
    expect(await did('b', 'job', 'status', own.id, '--token', shop)).to.match(/submitter: +token:shop/)
    expect(await did('b', 'cat', `${own.result}/stdout`, '--token', shop)).to.equal('5')
    expect(await did('a', 'job', 'ls', '--token', other)).to.equal('')
    // An archive names its root without proving that the sender has the content below it.
    await did('a', 'get', secret, '--car', '-o', path('secret.car'))
    await did('a', 'add', '--no-pin', '--car', path('secret.car'), '--token', other)
    for (const args of [
      ['cat', `${own.result}/stdout`],
      ['cat', own.program],
      ['job', 'logs', own.id],
      ['job', 'run', path('next.ts'), '--after', own.id],
      ['job', 'run', path('count.ts'), '-i', `book=${secret}`],
    ])
      expect((await cell.stage.kairos('a', [...args, '--token', other])).code, args.join(' ')).to.equal(8)
    const each = ['job', 'run', path('count.ts'), '--each', `book=${path('books')}`, '--token', await create('plain')]
    expect(await did('a', ...each)).to.equal('3')
    await cell.stage.did('a', ['policy', 'set', '-'], {
      input: 'forbid (principal == App::"shop", action == Action::"job.read", resource);',
    })
    expect((await cell.stage.kairos('a', ['job', 'logs', own.id, '--token', shop])).code).to.equal(8)
  })

  it('cancels the jobs of a revoked token, unless somebody else waits for them', async () => {
    await writeFile(path('spin.ts'), 'for (;;);')
    const token = await create('leaver')
    const submit = async (...flags: string[]) => (await run('spin', '--detach', ...flags)).id
    const running = await submit('--token', token)
    const following = await submit('--after', running, '--token', token)
    const queued = await submit('queued', '--label', 'gpu=yes', '--token', token)
    const shared = await submit('shared', '--label', 'gpu=yes', '--token', token)
    await submit('shared', '--label', 'gpu=yes')
    await did('b', 'token', 'revoke', 'leaver')
    const status = (id: string, ...flags: string[]) => cell.stage.json('c', ['job', 'status', id, ...flags])
    for (const id of [running, following, queued]) {
      const { state, reason } = await status(id, '--wait-seconds', '60')
      expect(`${state}: ${reason}`).to.match(/^cancelled: .*leaver.*was revoked/)
    }
    expect(await status(shared)).to.deep.include({ state: 'waiting', submitters: ['token:leaver', 'owner'] })
  })

  it('reads the source - from stdin, and only once', async () => {
    const args = ['job', 'run', path('count.ts'), '-i', 'book=-']
    for (const where of [[], ['--local']])
      expect(await cell.stage.did('a', [...args, ...where], { input: 'two words' })).to.equal('2\n')
    expect((await cell.stage.kairos('a', [...args, '--stdin', '-'])).stderr).to.include('only one source can be -')
  })
})
