import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Checkout } from '../helpers/checkout.ts'
import { kairosHere } from '../helpers/here.ts'
import { eventually, LONGEST_START_MS, Stage } from '../helpers/processes.ts'

const PROFILE = ['--profile', 'test', '-q']

describe('kairos query beside a node of 0.5.0', () => {
  let checkout: Checkout | undefined
  let stage: Stage
  const query = (line: string) => stage.did('new', ['query', ...line.split(' ')])

  before(async function () {
    this.timeout(2 * LONGEST_START_MS)
    checkout = await Checkout.of('0d9f658')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    stage.programs.set('old', { bin: checkout.bin })
    await stage.did('old', ['init', '--name', 'old', ...PROFILE])
    await stage.runApart('old')
    const ticket = await stage.did('old', ['invite', '--role', 'full', '-q'])
    await stage.did('new', ['join', ticket.trim(), '--name', 'new', ...PROFILE])
    await stage.run('new')
    await eventually('both are ready', async () =>
      /new.*\nold/.test(await query('status --all --where ready=yes --sort node')),
    )
  })
  after(async () => {
    await stage?.close()
    await checkout?.remove()
  })

  it('applies conditions and labels to the answers of the old node', async () => {
    expect(await query('status --all --where node=old --where peers>0 --columns role --strict')).to.match(
      /^NODE +ROLE\nold +full\n$/,
    )
    expect(await query('status --all --where role=light --columns role --strict')).to.match(/^NODE +ROLE\n$/)
    await stage.did('new', ['member', 'label', 'old', 'age=high'])
    expect(await query('status --label age=high --columns role')).to.match(/^NODE +ROLE\nold +full\n$/)
  })

  it('pages through its pins, and finds its blocks', async () => {
    let cid = ''
    for (const name of ['a', 'b', 'c']) {
      await writeFile(stage.path(name), name)
      cid = (await stage.did('new', ['add', stage.path(name), '--pin', '--name', name, '-q'])).trim()
    }
    await eventually('it holds all', async () =>
      /home +1 +0 +3/.test(await query('pins --peer old --where name=a|b|c,status=pinned --sum')),
    )
    const first = await query('pins --peer old --where name=a|c --limit 1 --columns name')
    const rest = await query(
      `pins --peer old --where name=a|c --columns name --after ${/--after (\S+)/.exec(first)![1]}`,
    )
    expect(`${first}${rest}`.match(/(?<=^old +)\w$/gm)).to.have.members(['a', 'c'])
    expect(await query(`block ${cid} --peer old`)).to.match(new RegExp(`old .*${cid}`))
  })

  it('sums the pins with the new command line at the old node', async () => {
    const { stdout } = await kairosHere(['--path', stage.path('old'), 'query', 'pins', '--sum'])
    expect(stdout).to.match(/home +2 +0 +\d/)
  })

  it('says that the old node must be upgraded for a new topic', async () => {
    expect(await query('host --all --where free>1')).to.match(/old +E_QUERY_UNKNOWN: .*"host".*upgrade/)
  })
})
