import { expect } from 'chai'
import { readdirSync, statSync } from 'node:fs'
import { pairBytes } from '../../../../node/extras/sensing/readings/import/pairs.ts'
import { freePort } from '../../../helpers/ports.ts'
import { eventually, LONGEST_START_MS, Stage } from '../../../helpers/processes.ts'
import { handedIn, pinsOfReadings, pushLines, QUICK_HAND_IN } from '../../../helpers/sensing/kept-readings.ts'
import { callApi, someReadings, storedReadings } from '../../../helpers/sensing/kept-readings.ts'

const HOUR_AGO_MS = Date.now() - 3_600_000
const SMALL_BACKLOG = { ...QUICK_HAND_IN, KAIROS_READINGS_BACKLOG_BYTES: '40000' }

describe('kept readings of a full and two light sites', function () {
  this.timeout(LONGEST_START_MS)
  let stage: Stage
  let [full, light] = [] as Awaited<ReturnType<Stage['run']>>[]
  before(async () => {
    stage = await Stage.open()
    await stage.did('full', [
      'init',
      '--name',
      'full',
      '--profile',
      'test',
      '--listen',
      `/ip4/127.0.0.1/tcp/${await freePort()}`,
    ])
    full = await stage.run('full', QUICK_HAND_IN)
    const limits = { light: ['--allow', 'all'], limited: ['--allow', 'signal.write', '--allow', 'signal.keep:own'] }
    for (const [name, flags] of Object.entries(limits)) {
      const ticket = await stage.did('full', ['invite', '--role', 'light', '-q', ...flags])
      await stage.did(name, ['join', ticket.trim(), '--name', name, '--profile', 'test'])
    }
    light = await stage.run('light', SMALL_BACKLOG)
    await stage.run('limited', QUICK_HAND_IN)
  })
  afterEach(function () {
    stage.tested(this.currentTest)
  })
  after(() => stage.close())

  const addArgs = (name, keep = '1d') => ['signal', 'add', name, '--push', '--level', '--keep', keep]
  async function pushed(node, name, ...batches) {
    for (const batch of batches) expect((await pushLines(stage, node, name, batch)).status).to.equal(204)
  }
  const stored = (prefix) => storedReadings(stage, 'full', prefix)
  const doctor = async (node) => (await stage.kairos(node, ['doctor', '--all'])).stdout

  it('stores batches that come newest first, late or twice exactly once', async () => {
    const readings = someReadings(HOUR_AGO_MS, 600)
    const batches = Array.from({ length: 6 }, (_, k) => readings.slice(100 * k, 100 * k + 100)).toReversed()
    const test = async (node) => {
      const { stderr } = await stage.kairos(node, addArgs('own'))
      expect(stderr)
        .to.match(/can read the kept readings only if the signal is shared.* they take 169 KiB to/)
        .and.not.to.contain('wait')
      await pushed(node, 'own', ...batches.slice(0, 4), batches[0])
      await handedIn(stage, node)
      await pushed(node, 'own', ...batches)
      await handedIn(stage, node)
      // A listing that runs beside a change may show a segment together with the one that replaces it.
      await eventually('each is stored once', async () => expect(await stored(`own/${node}`)).to.deep.equal(readings))
    }
    await Promise.all(['full', 'light', 'limited'].map(test))
    // A root, a year, a month and a day, or two of each at midnight: the replaced blocks are not pinned.
    expect((await pinsOfReadings(stage, 'full', 'own/light/index')).length).to.be.within(4, 7)
    expect((await stage.json('full', ['signal', 'own'])).input).to.include({ dropped: 0 })
  })

  it('gives the disk space of a large backlog back once the cell has the readings', async () => {
    await stage.did('full', addArgs('large'))
    const pairs = Array.from({ length: 600_000 }, (_, k) => [1000 * HOUR_AGO_MS + 1000 * k, Math.sin(k)]).flat()
    const init = { method: 'POST', headers: { 'content-type': 'application/octet-stream' }, body: pairBytes(pairs) }
    expect(await (await callApi(stage, 'full', '/api/v1/readings/large/import', init)).text()).to.include('600000')
    await handedIn(stage, 'full')
    const bytesOf = (name) => statSync(stage.path('full', 'db', name), { throwIfNoEntry: false })?.size ?? 0
    const bytes = () => readdirSync(stage.path('full', 'db')).reduce((sum, name) => sum + bytesOf(name), 0)
    await eventually('the database is smaller than the values', () => bytes() < 8 * 600_000)
  })

  it('keeps equal readings without times, and says that it drops those with impossible times', async () => {
    await stage.did('full', addArgs('bare'))
    const write = (body) => callApi(stage, 'full', '/api/v2/write?bucket=bare', { method: 'POST', body })
    expect((await write('m v=1\nm v=1\nm v=1')).status).to.equal(204)
    const answer = await write(`m v=2\nm v=3 ${Date.now() + 3_600_000}000000`)
    expect(answer.status).to.equal(400)
    expect((await answer.json()).message).to.contain('readings kept: 1; 1 with times in the future')
    const body = JSON.stringify({ values: [4], times: [Date.now() / 1000] })
    const inSeconds = await callApi(stage, 'full', '/api/v1/signals/bare/readings', {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json' },
    })
    expect(await inSeconds.text()).to.contain('before 1973')
    await handedIn(stage, 'full')
    expect((await stored('bare/full')).map(([, value]) => value)).to.deep.equal([1, 1, 1, 2])
  })

  it('needs a right of its own, from a token and from a limited site', async () => {
    const refused = await stage.kairos('limited', addArgs('other'))
    expect(refused.stderr).to.contain('lacks the right signal.keep:other')
    const token = (await stage.did('full', ['token', 'create', 'old', '--allow', 'signal.write', '-q'])).trim()
    const { code, stderr } = await stage.kairos('full', [...addArgs('other'), '--token', token])
    expect(code).to.equal(8)
    expect(stderr).to.contain('signal.keep')
  })

  it('lets no token with pin.write remove readings, and doctor tells what the owner has removed', async () => {
    const [{ cid }] = await pinsOfReadings(stage, 'full', 'own/light.parquet')
    const rights = ['--allow', 'pin.read', '--allow', 'pin.write']
    const token = (await stage.did('full', ['token', 'create', 'pinner', ...rights, '-q'])).trim()
    await stage.did('full', addArgs('lost'))
    await pushed('full', 'lost', someReadings(HOUR_AGO_MS, 10))
    await handedIn(stage, 'full')
    const refused = await stage.kairos('full', ['pin', 'rm', cid, '--all-claims', '--token', token])
    expect([refused.code, refused.stderr]).to.satisfy(([code, text]) => code === 8 && /readings\.forget/.test(text))
    const [lost] = await pinsOfReadings(stage, 'full', 'lost/full.parquet')
    await stage.did('full', ['pin', 'rm', lost.cid, '--all-claims'])
    expect(await doctor('full')).to.match(/held\s+kept\s+readings\s+of\s+lost/)
    await pushed('full', 'lost', someReadings(HOUR_AGO_MS, 10))
    await handedIn(stage, 'full')
    expect(await stored('lost/full'), 'the same readings are not taken for stored').to.have.length(10)
    await stage.did('full', ['pin', 'rm', lost.cid, '--all-claims'])
    await stage.did('full', ['signal', 'rm', 'lost'])
    await stage.did('full', ['signal', 'forget', 'lost', 'full'])
    expect(await doctor('full')).not.to.include('removed pins')
  })

  it('lets no light site remove what the cell holds', async () => {
    const before = await stored('own/light')
    const [{ cid }] = await pinsOfReadings(stage, 'full', 'own/light.parquet')
    expect((await stage.kairos('light', ['pin', 'rm', cid, '--all-claims'])).stderr).to.contain('holds kept readings')
    await stage.kairos('light', ['pin', 'rm', cid])
    expect((await stage.kairos('light', ['signal', 'forget', 'own', 'light'])).code).not.to.equal(0)
    await stage.did('light', ['signal', 'rm', 'own'])
    await stage.did('light', addArgs('own', '2s'))
    const brief = someReadings(HOUR_AGO_MS + 1_000_000, 10)
    await pushed('light', 'own', brief)
    await handedIn(stage, 'light')
    await eventually('the new segment has expired', async () => (await stored('own/light')).length === before.length)
    expect(await stored('own/light')).to.deep.equal(before)
  })

  it('holds a backlog through a restart while the cell is away, and refuses what does not fit', async () => {
    await stage.did('light', addArgs('away'))
    await full.stop()
    const readings = someReadings(HOUR_AGO_MS - 3 * 86_400_000, 3000)
    await pushed('light', 'away', readings.slice(0, 2200))
    expect((await pushLines(stage, 'light', 'away', readings.slice(2200))).status).to.equal(507)
    expect(await doctor('light')).to.match(/readings of away: new readings are not kept[^]*the backlog is 8\d % full/)
    expect(await doctor('light')).to.match(/If this machine died now:[^]*WARN +backlog: .* would be lost: [1-9]/)
    await light.stop()
    full = await stage.run('full', { ...QUICK_HAND_IN, KAIROS_READINGS_ALLOWANCE_BYTES: '60000' })
    light = await stage.run('light', SMALL_BACKLOG)
    await handedIn(stage, 'light')
    await pushed('light', 'away', readings.slice(2200))
    await handedIn(stage, 'light')
    expect(await stored('away/light')).to.deep.equal(readings)
  })

  it('keeps the readings at the site once its allowance is used, until the owner makes room', async () => {
    let [readings, row] = [[], {}]
    for (let batch = 1; !row.problem; batch++) {
      expect(batch).to.be.below(6)
      await pushed('light', 'away', (readings = someReadings(HOUR_AGO_MS - batch * 3_600_000, 1900)))
      row = await eventually('it is handed in or refused', async () => {
        const rows = (await stage.did('full', ['query', 'backlog', '--all', '--json'])).trim().split('\n')
        const away = rows.map((line) => JSON.parse(line).data).find((one) => one?.signal === 'away')
        return (away?.readings === 0 || Boolean(away?.problem)) && away
      })
    }
    expect(row.problem).to.contain('allowance of 60000 bytes')
    await eventually('the doctor says why', async () => /only on this node.*allowance/.test(await doctor('light')))
    await stage.did('full', ['signal', 'forget', 'away', 'light'])
    await handedIn(stage, 'light')
    expect(await stored('away/light')).to.deep.equal(readings)
  })

  it('gives a site that goes on recording an empty record when its readings are removed', async () => {
    await stage.did('full', ['signal', 'forget', 'bare', 'full'])
    await eventually('it has only a root', async () => (await pinsOfReadings(stage, 'full', 'bare/full')).length === 1)
  })
})
