import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'

const SETTINGS = {
  KAIROS_SIGNAL_SOURCE: 'none',
  KAIROS_JOBS_SLOTS: '1',
  KAIROS_JOBS_IDLE_AFTER_SECONDS: '0',
  KAIROS_JOBS_IDLE_BELOW_PERCENT: '100',
}
const PROGRAMS = {
  count: "export default async (job) => (await job.text('book')).split(/\\s+/).length",
  copy: `export default async (job) => {
    for (const name of await job.list('d')) await job.write('deep/' + name, await job.read('d/' + name))
    return [Math.random(), Date.now()]
  }`,
  next: "export default async (job) => Number(await job.text('after/stdout')) + 1",
  spin: "console.error('spinning'); for (;;);",
  fail: "console.log('before'); throw new Error('no')",
}

describe('jobs', () => {
  let mesh: Operators
  const path = (name: string) => mesh.stage.path(name)
  const job = (...args: string[]) => mesh.stage.json('a', ['job', ...args])
  const run = (name: string, ...flags: string[]) => job('run', path(`${name}.ts`), ...flags)
  const tried = (name: string, ...flags: string[]) =>
    mesh.stage.kairos('a', ['job', 'run', path(`${name}.ts`), ...flags])
  const book = () => ['-i', `book=${path('books/one')}`]
  const spin = (...flags: string[]) => run('spin', '-d', '--time-limit', '10m', ...flags)
  const until = (id: string, isReached) =>
    eventually(`${isReached}`, async () => {
      const status = await job('status', id).catch(() => {})
      return status !== undefined && isReached(status) && status
    })

  // The cell `a` has the nodes a, b and c. The operator `x` has opted in, and `y` has not.
  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['a', 'x', 'y'], 10_000)
    await mesh.run('a', SETTINGS)
    await mesh.run('x', { ...SETTINGS, KAIROS_JOBS_GUEST_SECONDS_PER_DAY: '600' })
    await mesh.run('y', { ...SETTINGS, KAIROS_JOBS_ENABLED: 'false' })
    await mesh.join('b', 'a', 'full')
    await mesh.run('b', SETTINGS)
    await mesh.join('c', 'a', 'full')
    await mesh.runApart('c', SETTINGS)
    await eventually('three nodes vote', async () => {
      const { stdout } = await mesh.stage.kairos('a', ['members', 'ls'])
      return stdout.match(/voter +voter/g)?.length === 3
    })
    for (const [node, labels] of Object.entries({ a: ['at=a'], b: ['at=b'], c: ['at=c', 'region=north'] }))
      for (const label of labels) {
        const [key, value] = label.split('=')
        expect((await mesh.call('a', 'members/label', { peer: node, key, value })).ok).to.equal(true)
      }
    for (const [name, text] of Object.entries(PROGRAMS)) await writeFile(path(`${name}.ts`), text)
    await mkdir(path('books'))
    await writeFile(path('books/one'), 'one two three')
    await writeFile(path('books/two'), 'four five')
  })
  after(() => mesh.close())

  it('runs on the node that holds the input, and remembers the result', async () => {
    await writeFile(path('far'), 'held by b alone')
    const cid = (await mesh.stage.did('b', ['add', '--no-pin', '-Q', path('far')])).trim()
    await mesh.stage.did('b', ['pin', 'add', cid, '--rmin', '1', '--rmax', '1', '--allocations', 'b'])
    expect((await job('plan', path('count.ts'), '-i', `book=${cid}`)).node).to.equal('b')
    const first = await run('count', '-i', `book=${cid}`)
    expect(first).to.include({ state: 'done', node: 'b', stdout: '4\n', isRemembered: false })
    expect(await run('count', '-i', `book=${cid}`)).to.include({ result: first.result, isRemembered: true })
    const pins = await mesh.stage.did('a', ['pin', 'ls', first.result, '--json'])
    const days = (Date.parse(/"expires": "(.*?)"/.exec(pins)[1]) - Date.now()) / 86_400_000
    expect(days).to.be.within(6.9, 7.2)
  })

  it('gives the same result CID on every node and with --local', async () => {
    await mkdir(path('mixed'))
    await writeFile(path('mixed/.large'), Buffer.alloc(2_500_000, 'abc'))
    await symlink('.large', path('mixed/link'))
    const input = ['-i', `d=${path('mixed')}`]
    const { result } = await run('copy', '--local', ...input)
    for (const node of ['a', 'b', 'c'])
      expect(await run('copy', ...input, '--rerun', '--label', `at=${node}`)).to.include({
        node,
        result,
        state: 'done',
      })
    expect(await mesh.stage.did('b', ['cat', `${result}/out/deep/link`])).to.have.length(2_500_000)
  })

  it('deals out a directory, and feeds one result to the next job', async () => {
    expect((await tried('count', '--each', `book=${path('books')}`)).stdout).to.equal('3\n2\n')
    const { id } = await run('count', ...book(), 'first', '-d')
    expect((await run('next', '--after', id)).stdout).to.equal('4\n')
  })

  it('does not retry a program’s own failure, and fails the job that follows it', async () => {
    const { code, stderr } = await tried('fail')
    expect([code, stderr.includes('before'), stderr.includes('fail.ts:1: Error: no')], stderr).to.deep.equal([
      1,
      true,
      true,
    ])
    const { id } = await run('fail', '-d')
    expect(await until(id, ({ state }) => state === 'failed')).to.include({ retries: 0, cause: 'exception' })
    expect((await tried('next', '--after', id)).stderr).to.match(/which it follows, has no result/)
  })

  it('says why a job waits, and starts it when a cancelled job frees the slot', async () => {
    const { id } = await spin('--label', 'at=b')
    await eventually('its log', async () => (await job('logs', id)).stderr === 'spinning\n')
    const second = await run('count', ...book(), 'second', '-d', '--label', 'at=b')
    expect(second.reason).to.equal('a, c: it does not have the label at=b; b: all of its slots are in use')
    await job('cancel', id)
    await until(second.id, ({ state }) => state === 'done')
    expect((await mesh.stage.kairos('a', ['job', 'cancel', second.id])).code).to.equal(4)
  })

  it('has an idle job give way without using a retry', async () => {
    const { id } = await spin('idle', '--idle', '--label', 'at=a')
    const before = await until(id, ({ phase }) => phase === 'running')
    expect((await run('count', ...book(), 'urgent', '--label', 'at=a')).state).to.equal('done')
    expect(await until(id, ({ changed }) => changed !== before.changed)).to.include({ retries: 0, cause: null })
    await job('cancel', id)
  })

  it('gives no job to a node whose operator has turned jobs off', async () => {
    const { id } = await mesh.stage.json('y', ['job', 'run', path('fail.ts'), '-d'])
    await eventually('the reason', async () => /turned jobs off/.test(await mesh.stage.did('y', ['job', 'status', id])))
    expect((await mesh.stage.json('y', ['job', 'cancel', id])).state).to.equal('cancelled')
  })

  it('accepts a result that enough operators sign, and asks only those that have opted in', async () => {
    const checked = await run('count', ...book(), '--operators', '3', '--agree', '2')
    expect(checked).to.include({ stdout: '3\n', reason: '2 operators agree: a, x', isRemembered: false })
    const votes = JSON.parse(await mesh.stage.did('a', ['cat', checked.votes]))
    expect(votes.map(({ result }) => result)).to.deep.equal([checked.result, checked.result])
    expect(votes.map(({ runtime }) => runtime)).to.deep.equal([checked.runtime, checked.runtime])
    expect(checked.runtime).to.include('ICU')
    const { stderr } = await tried('count', ...book(), '--operators', '3', '--agree', '3')
    expect(stderr).to.match(/only 2 voted: y: it runs no jobs for other operators/)
    expect((await tried('count', '--operators', '3', '--agree', '1')).stderr).to.match(/not a majority/)
  })

  it('moves a job from a killed node to another', async () => {
    const { id } = await spin('moved', '--region', 'north')
    expect((await until(id, ({ phase }) => phase === 'running')).node).to.equal('c')
    process.kill(mesh.pid('c'), 'SIGKILL')
    expect((await until(id, ({ phase, node }) => phase === 'running' && node !== 'c')).retries).to.equal(1)
    await job('cancel', id)
  })
})
