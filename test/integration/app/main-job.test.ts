import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { RealCell } from '../../helpers/cell/cell.ts'
import { fingerprint, joinFolder } from '../../helpers/content/folder-cell.ts'
import { eventually } from '../../helpers/processes.ts'

const NAMES = ['a', 'b', 'c']
const RATE_HZ = 100

// One cell serves all of these tests, because growing it takes longer than any of them.
describe('the main job of a cell of three', () => {
  let cell: RealCell
  let cid: string
  const film = randomBytes(750_000).toString('hex')
  const did = async (node: string, ...args: string[]) => (await cell.stage.did(node, args)).trim()

  before(async () => {
    const env = {}
    cell = await RealCell.open({ env })
    const phases = Array.from({ length: 600 * RATE_HZ }, (_, k) => ((2 * Math.PI * (k % RATE_HZ)) / RATE_HZ).toFixed(4))
    await writeFile(cell.stage.path('wave.csv'), `phase\n${phases.join('\n')}\n`)
    Object.assign(env, {
      KAIROS_SIGNAL_SOURCE: 'recording',
      KAIROS_SIGNAL_PATH: cell.stage.path('wave.csv'),
      KAIROS_SIGNAL_RATE_HZ: String(RATE_HZ),
      KAIROS_SIGNAL_PERIOD_S: '1',
      KAIROS_MASTER_TAU_MAX: '1',
      KAIROS_PHASE_STALE_PERIODS: '16',
    })
    await cell.found('a')
    for (const name of NAMES.slice(1)) await cell.join(name, 'a')
    await cell.voters(3)
    await cell.acquainted()
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => cell.close())

  it('has three voters that joined by ticket, and each answers a query', async () => {
    expect((await cell.members('c')).map(({ name }) => name)).to.have.members(NAMES)
    const answers = await did('c', 'query', 'status', '--all')
    for (const name of NAMES) expect(answers).to.match(new RegExp(`^${name} `, 'm'))
  })

  it('keeps a pinned file in three copies', async () => {
    cid = (await cell.stage.did('b', ['add', '-Q', '-', '--pin', '--rmin', '3', '--wait'], { input: film })).trim()
    expect(await cell.stage.json('c', ['pin', 'status', cid])).to.include({ pinned: 3 })
  })

  it('lets one of three writers create a key, and all read its value', async () => {
    const tries = await Promise.all(
      NAMES.map((name) => cell.stage.kairos(name, ['kv', 'set', 'k', name, '--was', 'none'])),
    )
    expect(tries.map(({ code }) => code).sort()).to.deep.equal([0, 4, 4])
    const winner = NAMES[tries.findIndex(({ code }) => code === 0)]
    for (const name of NAMES) expect(await did(name, 'kv', 'get', 'k')).to.equal(winner)
  })

  it('syncs a new file and a rename of a folder in both directions', async () => {
    const [one, other] = await joinFolder(cell, 'photos', ['a', 'c'])
    // The folder must not see half of the file, and the test must not rename that half.
    await writeFile(cell.stage.path('film'), film)
    await rename(cell.stage.path('film'), join(one, 'first'))
    await eventually('the file arrives', () => existsSync(join(other, 'first')))
    await rename(join(other, 'first'), join(other, 'second'))
    // A file may vanish between the listing of a folder and its reading.
    const isSame = async () => isDeepStrictEqual(fingerprint(one), fingerprint(other))
    await eventually('the rename arrives', () => isSame().catch(() => false))
    expect((await readFile(join(one, 'second'), 'utf8')) === film).to.equal(true)
  })

  it('runs a job on pinned content, and remembers its result', async () => {
    await writeFile(cell.stage.path('size.ts'), "export default async (job) => (await job.text('film')).length")
    const run = (node: string) => cell.stage.json(node, ['job', 'run', cell.stage.path('size.ts'), '-i', `film=${cid}`])
    expect(await run('a')).to.include({ state: 'done', stdout: `${film.length}\n`, isRemembered: false })
    expect(await run('b')).to.include({ isRemembered: true })
  })

  it('counts the T_sync of every site in an epoch that a stranger verifies', async () => {
    const isLocked = ({ counted, t: [re, im] }) => counted && re * re + im * im >= 0.95
    const { height } = await eventually('an epoch counts three locked sites', async () => {
      const epoch = await cell.call('a', 'epochs/show')
      return epoch.ok && epoch.data.reportRows.filter(isLocked).length === 3 && epoch.data
    })
    const [file, { meshId }] = [cell.stage.path('epoch'), await cell.get('a', 'id')]
    await did('a', 'epoch', 'export', String(height), '-o', file)
    const verified = await cell.stage.did('stranger', ['epoch', 'verify', file, '--genesis', meshId])
    expect(verified).to.match(new RegExp(`\\b${height}\\b`))
  })

  it('still writes keys and serves the file without its first node', async () => {
    await cell.end('a')
    await cell.leader()
    await did('b', 'kv', 'set', 'k', 'later')
    expect(await did('c', 'kv', 'get', 'k')).to.equal('later')
    expect((await did('c', 'cat', cid)) === film).to.equal(true)
  })
})
