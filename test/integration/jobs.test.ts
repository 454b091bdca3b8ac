import { mkdir, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { RealCell } from '../helpers/cell.ts'

// test/long/jobs.test.ts has the queue, idle jobs, lost nodes and checked results.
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
    expect(await run('count', ...book)).to.include({ result: first.result, isRemembered: true })
    expect((await run('next', '--after', first.id)).stdout).to.equal('4\n')
    expect(await cell.stage.did('a', ['pin', 'ls', first.result, '--json'])).to.include('"kind": "job"')
  })

  it('reads the source - from stdin, and only once', async () => {
    const args = ['job', 'run', path('count.ts'), '-i', 'book=-']
    for (const where of [[], ['--local']])
      expect(await cell.stage.did('a', [...args, ...where], { input: 'two words' })).to.equal('2\n')
    expect((await cell.stage.kairos('a', [...args, '--stdin', '-'])).stderr).to.include('only one source can be -')
  })
})
