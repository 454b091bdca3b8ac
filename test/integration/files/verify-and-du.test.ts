import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import type { UsageEntry, UsageRow, UsageTotal } from '../../../node/files/du/routes.ts'
import type { CopyCheck } from '../../../node/files/verify/routes.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { erase, largeBlocksOf, rot } from '../../helpers/content/rot.ts'
import { eventually } from '../../helpers/processes.ts'

const SETTINGS = { KAIROS_SIGNAL_SOURCE: 'none' }
const LARGE = 200_000

describe('a data set with versions, in a cell of two and at a keeper', () => {
  let mesh: Operators
  const versions: string[] = []
  const did = async (node: string, ...args: string[]): Promise<string> => (await mesh.stage.did(node, args)).trim()
  const rowsOf = <Row>(text: string): Row[] =>
    text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  const blocksOf = (node: string) => largeBlocksOf(mesh.stage.path(node))

  async function verify(node: string, what: string) {
    const { code, stdout } = await mesh.stage.kairos(node, ['pin', 'verify', what, '--all', '--json'])
    const results = rowsOf<CopyCheck>(stdout).filter(({ state }) => state !== 'checking')
    return { code, ...Object.fromEntries(results.map((row) => [row.node || row.cell, `${row.state} ${row.repaired}`])) }
  }

  async function du(node: string, ...args: string[]) {
    const rows = rowsOf<UsageRow>(await did(node, 'du', ...args, '--json'))
    return { entries: rows.filter(({ type }) => type === 'entry') as UsageEntry[], total: rows.at(-1) as UsageTotal }
  }

  before(async () => {
    mesh = await Operators.open()
    // Gamma never runs, so no epochs change the stores meanwhile.
    await mesh.found(['alpha', 'beta', 'gamma'], 300)
    for (const name of ['alpha', 'beta']) await mesh.run(name, SETTINGS)
    for (const [name, role] of [
      ['second', 'full'],
      ['laptop', 'light'],
    ] as const) {
      await mesh.join(name, 'alpha', role)
      await mesh.run(name, SETTINGS)
    }
    await eventually('second votes', async () => /second.* voter +voter/.test(await did('alpha', 'members', 'ls')))
    await eventually('alpha has met beta', async () => /beta/.test(await did('alpha', 'peers')))
    await did('beta', 'host', 'allow', 'alpha', '--space', '100MiB')
    await mkdir(mesh.stage.path('survey', 'small'), { recursive: true })
    for (let n = 0; n < 80; n++) await writeFile(mesh.stage.path('survey', 'small', `${n}.csv`), `row ${n}\n`)
    for (let n = 0; n < 4; n++) await writeFile(mesh.stage.path('survey', `${n}.bin`), randomBytes(LARGE))
    for (let n = 0; n < 2; n++) {
      await writeFile(mesh.stage.path('survey', '0.bin'), randomBytes(LARGE))
      versions.push(await did('alpha', 'add', '-rQ', '--no-pin', mesh.stage.path('survey')))
      await did(
        'alpha',
        'pin',
        'add',
        versions[n]!,
        '--name',
        `survey-${n}`,
        '--with',
        'beta',
        '--replication',
        '2',
        '--wait',
      )
    }
  })
  after(() => mesh.close())

  it('is checked at every holder, also for a light node', async () => {
    expect(await verify('laptop', 'survey-1')).to.deep.equal({
      code: 0,
      alpha: 'whole 0',
      second: 'whole 0',
      beta: 'whole 0',
    })
    expect(await did('second', 'pin', 'verify', 'survey-1', '--all')).to.match(
      /beta: whole; 86 blocks.*3 of 3 copies are whole/s,
    )
  })

  it('is repaired where blocks are damaged or gone, for all its versions', async () => {
    rot(blocksOf('second')[0]!)
    blocksOf('beta').forEach(erase)
    const [newest, oldest] = [await verify('alpha', versions[1]!), await verify('alpha', versions[0]!)]
    expect([newest, oldest.code]).to.deep.equal([{ ...newest, code: 0, alpha: 'whole 0' }, 0])
    expect(newest.beta).to.match(/^repaired [1-4]$/)
    expect(blocksOf('beta')).to.have.length(5)
    for (const node of ['second', 'beta']) await did(node, 'repo', 'verify')
    expect(await did('alpha', 'pin', 'status', versions[1]!)).to.include('at beta: held')
  })

  it('takes the room that `repo stat` shows, and frees what `du` has said', async () => {
    for (const node of ['alpha', 'beta', 'laptop']) {
      const { entries, total } = await du(node)
      const parts = entries.reduce((sum, { ownBytes }) => sum + ownBytes, total.sharedBytes + total.unpinnedBytes)
      const { usedBytes } = JSON.parse(await did(node, 'repo', 'stat', '--json'))
      expect([total.bytes, parts], node).to.deep.equal([usedBytes, usedBytes])
    }
    const tenant = await du('beta', 'alpha')
    expect(tenant.entries.map(({ cid }) => cid)).to.have.members(versions)
    expect(tenant.total.ownBytes)
      .to.equal(tenant.total.bytes)
      .and.be.within(5 * LARGE, 5.1 * LARGE)
    expect((await du('alpha', '--limit', '1')).entries.map(({ kind }) => kind)).to.deep.equal(['pin', 'others'])
    expect(await did('alpha', 'du', '--peer', 'second')).to.match(/pin +survey-0/)
    const [old] = (await du('alpha', 'survey-0')).entries
    expect(old!.ownBytes).to.be.within(LARGE, 1.01 * LARGE)
    await did('alpha', 'repo', 'gc')
    const before = (await du('alpha')).total.bytes
    await did('alpha', 'pin', 'rm', versions[0]!)
    await eventually('the blocks are free', async () => (await du('alpha')).total.unpinnedBytes >= old!.ownBytes)
    await did('alpha', 'repo', 'gc')
    expect((await du('alpha')).total.bytes).to.equal(before - old!.ownBytes)
  })

  it('lists the versions of a name, of which two with the same bytes free nothing', async () => {
    const [file, first] = [mesh.stage.path('Été notes'), randomBytes(LARGE)]
    for (const bytes of [first, randomBytes(LARGE), first]) {
      await writeFile(file, bytes)
      await did('alpha', 'add', file, '--wait')
    }
    const { entries, total } = await du('alpha', '@Été notes'.normalize('NFD'))
    expect(entries.map(({ number, ownBytes }) => [number, ownBytes])).to.deep.equal([
      [3, 0],
      [2, LARGE],
      [1, 0],
    ])
    expect(total).to.include({ bytes: 2 * LARGE, ownBytes: 2 * LARGE })
    expect(await did('second', 'du')).to.match(/name +Été notes +2/)
    expect(await did('alpha', 'du', 'Été notes~1')).to.include(entries[1]!.cid)
    expect(await verify('laptop', 'Été notes')).to.deep.equal({ code: 0, alpha: 'whole 0', second: 'whole 0' })
  })

  it('names what `du` cannot measure', async () => {
    expect((await mesh.stage.kairos('laptop', ['du', versions[1]!])).stderr).to.include('laptop holds no copy')
    expect((await mesh.stage.kairos('alpha', ['du', 'nothing'])).stderr).to.include('nothing')
  })

  it('is not called whole where a holder is away', async () => {
    await mesh.end('beta')
    expect(await verify('alpha', versions[1]!)).to.deep.equal({
      code: 5,
      alpha: 'whole 0',
      second: 'whole 0',
      beta: 'unchecked 0',
    })
  })
})
