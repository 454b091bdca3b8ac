import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { zstdDecompressSync } from 'node:zlib'
import { expect } from 'chai'
import { decode, encode } from '../../../../consensus/light/cbor.ts'
import { parseCid, verifyReadings } from '../../../../node/app/library/verify.ts'
import { rootCodec } from '../../../../node/extras/sensing/readings/format/root.ts'
import { readSegment, writeSegment } from '../../../../node/extras/sensing/readings/segments.ts'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../../../helpers/processes.ts'
import { importInto, iso, readingsIn, series } from '../../../helpers/sensing/imported-readings.ts'
import { handedIn } from '../../../helpers/sensing/kept-readings.ts'
import { verifierInPage } from '../../../helpers/sensing/verifier-in-page.ts'

const HOUR = 3_600_000
const START = Date.parse('2025-01-30T00:00Z')
const QUIET = { KAIROS_SIGNAL_SOURCE: 'none' }
const heatOf = (offset: number) => (at: number) => offset + 5 * Math.sin(at / 229) + Math.sin(at * at)
/** Four days at one reading a minute, across the end of a month. The second site misses six hours. */
const HEAT = {
  beta: series(START, 60_000, 5760, heatOf(20)),
  east: series(START, 60_000, 5760, heatOf(10)).filter(([ms]) => ms < START + 30 * HOUR || ms >= START + 36 * HOUR),
}

describe('kept readings, read back in a mesh of two cells', function () {
  this.timeout(LONGEST_START_MS)
  let mesh: Operators
  let meshId: string
  let push
  const did = (node, line) => mesh.stage.did(node, line.split(' '))
  const json = (node, line) => mesh.stage.json<any>(node, line.split(' '))
  const tried = (node, line) => mesh.stage.kairos(node, line.split(' '))
  const get = async (node, path) => (await mesh.call<any>(node, `readings/${path}`)).data
  const span = (from, to) => `--from ${iso(START + from * HOUR)} --to ${iso(START + to * HOUR)}`

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 500)
    for (const name of ['alpha', 'beta']) await mesh.run(name, QUIET)
    await mesh.join('east', 'alpha', 'light')
    await mesh.run('east', QUIET)
    meshId = (await json('alpha', 'id')).meshId
    for (const name of ['alpha', 'beta']) await did(name, 'share all --yes')
    for (const [site, readings] of Object.entries(HEAT)) {
      push = await json(site, 'signal add heat --push --level --slot 1m --times utc --keep 30d')
      await importInto(mesh.stage, site, 'heat', readings)
    }
    await eventually('both cells have the readings', async () => {
      const { signals = [] } = (await mesh.call<any>('alpha', 'readings')).data ?? {}
      return signals[0]?.sites.filter(({ readings }) => readings > 5000).length === 2
    })
  })
  after(() => mesh.close())

  it('exports every reading bit for bit on every member, those that are not handed in yet included', async () => {
    const newest = series(Date.now() - 5000, 1000, 4, (at) => [-0, 5e-324, 0.1 + 0.2, -1e100][at]!)
    const body = newest.map(([ms, value]) => `heat value=${Object.is(value, -0) ? '-0' : value} ${ms}000000`).join('\n')
    const pushed = await fetch(push.url, { method: 'POST', body, headers: { authorization: `Token ${push.token}` } })
    expect(pushed.status).to.equal(204)
    for (const node of ['alpha', 'beta', 'east']) {
      const csv = await did(node, 'signal export heat')
      expect(readingsIn(csv, 'east')).to.deep.equal([...HEAT.east, ...newest])
      expect(readingsIn(csv, 'beta')).to.deep.equal(HEAT.beta)
    }
  })

  it('exports the means of a span for one site', async () => {
    const lines = await did('east', `signal export heat ${span(1, 3)} --site beta --step 1h --format ndjson`)
    const rows = lines
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    const values = HEAT.beta.slice(120, 180).map(([, value]) => value)
    const [mean, min, max] = [values.reduce((a, b) => a + b) / 60, Math.min(...values), Math.max(...values)]
    expect(rows).to.have.length(2)
    expect(rows[1]).to.deep.equal({ time: '2025-01-30T02:00:00.000000Z', site: 'beta', mean, min, max, count: 60 })
  })

  it('reads the times of a span in UTC or in the given zone, as an import does', async () => {
    for (const times of [
      '--from 2025-01-30T01:00 --to 2025-01-30T02:00',
      '--from 2025-01-30T02:00 --to 2025-01-30T03:00 --zone Europe/Berlin',
    ])
      expect(readingsIn(await did('beta', `signal export heat ${times}`), 'beta')).to.deep.equal(
        HEAT.beta.slice(60, 120),
      )
  })

  it('says what is wrong with a request', async () => {
    const said = async (line) => (await tried('alpha', `signal export ${line}`)).stderr
    expect(await said('cold')).to.match(/no site keeps the readings of cold[^]*--keep/)
    expect(await said('heat --site west')).to.match(/from west[^]*beta, east/)
    expect(await said('heat --from 1h --to 2h')).to.match(/ends before it begins/)
    expect(await said(`heat -o ${mesh.stage.path('heat.xlsx')}`)).to.match(/cannot be written as \.xlsx/)
  })

  it('stores nothing of a file whose last line is wrong, and nothing new of a file that it already has', async () => {
    const lines = series(START - 100_000_000, 1000, 30_000, () => 1).map(([ms]) => `${iso(ms)},1`)
    await writeFile(mesh.stage.path('bad.csv'), ['time,value', ...lines, `${iso(START - 1)},warm`].join('\n'))
    const { code, stderr } = await tried('beta', `signal import heat ${mesh.stage.path('bad.csv')}`)
    expect([code === 0, stderr]).to.satisfy(([isDone]) => !isDone && /line 30002.*warm/.test(stderr), stderr)
    await importInto(mesh.stage, 'beta', 'heat', HEAT.beta.toReversed())
    expect(readingsIn(await did('beta', 'signal export heat'), 'beta')).to.deep.equal(HEAT.beta)
  })

  it('compares a past span, and lists its gaps', async () => {
    const past = await json('beta', `signal heat ${span(24, 48)}`)
    expect(past.together).to.be.closeTo(1, 1e-6)
    expect(past.sites.map(({ name, readings, gaps }) => [name, readings, gaps])).to.deep.equal([
      ['beta', 1440, []],
      ['east', 1080, [{ fromMs: START + 30 * HOUR - 60_000, toMs: START + 36 * HOUR }]],
    ])
  })

  it('draws each span with all of its readings, down to single ones, and marks the gap', async () => {
    for (const [from, to, points] of [
      [0, 96, 4],
      [0, 96, 96],
      [0, 96, 600],
      [29, 37, 600],
    ]) {
      const chart = await get(
        'beta',
        `heat/chart?site=east&from=${START + from * HOUR}&to=${START + to * HOUR}&points=${points}`,
      )
      const drawn = chart.sites[0].points
      const wanted = HEAT.east.filter(([ms]) => ms >= chart.fromMs && ms < chart.toMs).map(([, value]) => value)
      expect(drawn.reduce((sum, { count }) => sum + count, 0)).to.equal(wanted.length)
      expect(Math.max(...drawn.map(({ max }) => max))).to.equal(Math.max(...wanted))
      if (points > 4)
        expect(drawn.flatMap((one) => (one.afterGap ? one.fromMs : []))).to.deep.equal([START + 36 * HOUR])
      if (from > 0) expect(drawn.map(({ mean }) => mean)).to.deep.equal(wanted)
    }
  })

  it('forecasts from the readings', async () => {
    const { point, startMs } = await json('alpha', 'forecast heat@beta --readings --for 1h')
    expect(startMs).to.equal(START + 96 * HOUR)
    expect(point[0]).to.be.closeTo(20 + 5 * Math.sin(5760 / 229), 1.5)
  })

  it('draws the sums of expired readings, and neither exports nor proves their span as whole', async () => {
    await did('beta', 'signal add brief --push --level --keep 1s')
    await importInto(mesh.stage, 'beta', 'brief', HEAT.beta.slice(0, 120))
    const refusal = async (line) => (await tried('beta', `signal ${line} ${span(0, 2)} -o -`)).stderr
    await eventually('the readings expire', async () =>
      /up to 2025-01-30T01:59:00Z have expired/.test(await refusal('export brief')),
    )
    expect(await refusal('prove brief --partial')).to.contain('have expired')
    const { points } = (await get('beta', 'brief/chart')).sites[0]
    expect(points.map(({ count, sumsOnly }) => [count, sumsOnly])).to.deep.equal([
      [60, 'expired'],
      [60, 'expired'],
    ])
  })

  it('lets a token read only the signals that it names', async () => {
    const token = async (right) =>
      (await did('alpha', `token create ${right.replace(/\W/g, '-')} --allow ${right} --for 1h -q`)).trim()
    const [other, live, own] = [
      await token('readings.read:cold'),
      await token('signal.read'),
      await token('readings.read:heat'),
    ]
    for (const line of ['export heat', 'heat --from 1h', 'prove heat -o -'])
      for (const refused of [other, live])
        expect((await tried('alpha', `--token ${refused} signal ${line}`)).stderr).to.contain('readings.read')
    expect(await did('alpha', `--token ${own} signal export heat ${span(0, 1)}`)).to.contain('"east"')
    expect(
      (await tried('alpha', `--token ${own} signal import heat ${mesh.stage.path('readings-1.csv')}`)).stderr,
    ).to.contain('readings.import')
  })

  describe('a proof', () => {
    let file: Uint8Array
    let report: string
    const verified = (bytes) => verifyReadings(bytes, { mesh: parseCid(meshId), now: Date.now() })
    before(async () => {
      report = await did('east', `signal prove heat ${span(24, 60)} -o ${mesh.stage.path('proof')}`)
      file = new Uint8Array(await readFile(mesh.stage.path('proof')))
    })

    it('gives a stranger the readings, the comparison and the gaps, and names what else it reveals', async () => {
      expect(report).to.match(/saved 3960 readings of 2 sites[^]*reveals 720 readings of beta outside/)
      const out = mesh.stage.path('proved.csv')
      const text = await did('stranger', `signal verify ${mesh.stage.path('proof')} --genesis ${meshId} -o ${out}`)
      expect(text).to.match(
        /1800 readings imported[^]*together: 1\.000[^]*gap from 2025-01-31T05:59:00Z[^]*sensor was right/,
      )
      expect(await readFile(out, 'utf8')).to.equal(await did('beta', `signal export heat ${span(24, 60)}`))
    })

    it('is verified by the library in a page, which brings its own zstd', async () => {
      const { verifyReadings: inPage } = await verifierInPage()
      const found = await inPage(file, {
        mesh: parseCid(meshId),
        now: Date.now(),
        unzstd: (packed) => zstdDecompressSync(packed),
      })
      expect(JSON.stringify(found.sites)).to.equal(JSON.stringify((await verified(file)).sites))
    })

    const changed = (segment) => {
      const { timesUs, values } = readSegment(segment)
      return writeSegment({ timesUs, values: values.with(7, 99) }, '')
    }
    const renamed = (block) => {
      const isRoot = decode(block, 1e6).has?.('siteName') === true
      return isRoot ? rootCodec.encode({ ...rootCodec.decode(block), siteName: 'west' }) : block
    }
    const FORGERIES = {
      'a changed reading': [
        'segments',
        ([first, ...rest]) => [changed(first), ...rest],
        /segment .* missing or changed/,
      ],
      'a dropped segment': ['segments', (all) => all.slice(1), /segment .* missing or changed/],
      'an added segment': ['segments', (all) => [...all, changed(all[0])], /does not belong/],
      'another name in a root': ['blocks', (all) => all.map(renamed), /block .* missing or changed/],
      'the path of another site': [
        'sites',
        ([a, b]) => [[a[0], b[1], a[2]], b],
        /do not lead|had no readings|is not signed/,
      ],
      'another signal': ['signal', () => 'cold', /do not lead|had no readings/],
    }
    for (const [what, [field, change, why]] of Object.entries(FORGERIES))
      it(`is refused with ${what}`, async () => {
        const fields = decode(file, 1e6)
        const forged = encode(new Map(fields).set(field, change(fields.get(field))))
        expect(
          await verified(forged).then(
            () => 'accepted',
            ({ message }) => message,
          ),
        ).to.match(why)
        await writeFile(mesh.stage.path('forged'), forged)
        const out = mesh.stage.path('forged.csv')
        const { code } = await tried(
          'stranger',
          `signal verify ${mesh.stage.path('forged')} --genesis ${meshId} -o ${out}`,
        )
        expect([code === 0, existsSync(out)]).to.deep.equal([false, false])
      })

    it('keeps the time of the day’s stamp when later readings have changed the index', async () => {
      async function proved(flags) {
        const path = mesh.stage.path(`proof-${performance.now()}`)
        await did('alpha', `signal prove heat ${flags} -o ${path}`)
        return verified(await readFile(path))
      }
      await proved('--site east')
      await mesh.stage.did('alpha', ['task', 'run', 'stamp readings'])
      await importInto(mesh.stage, 'east', 'heat', series(START + 240 * HOUR, 60_000, 10, Number))
      const [whole, old] = [await proved(span(0, 300)), await proved(span(0, 40))]
      expect(whole.sites.map(({ readings }) => readings)).to.deep.equal([5760, 5410])
      expect(old.recordedByMs).to.be.below(whole.recordedByMs)
      expect(whole.recordedByMs).to.be.at.least(whole.sites[1].handedInMs - 250)
    })

    it('stays valid when a site is renamed, whose readings other cells then find under the new name', async () => {
      const read = async (site) => readingsIn((await tried('beta', `signal export heat --site ${site}`)).stdout, site)
      async function rename(from, to, readings) {
        await did('alpha', `member rename ${from} ${to}`)
        await eventually(`beta reads ${to}`, async () => (await read(to)).length === readings)
        await eventually(`it calls itself ${to}`, async () => (await json('east', 'id')).name === to)
      }
      const { length } = await read('east')
      await rename('east', 'attic', length)
      await importInto(mesh.stage, 'east', 'heat', series(START + 250 * HOUR, 60_000, 1, Number))
      await rename('attic', 'east', length + 1)
      expect((await verified(file)).sites.map(({ readings }) => readings)).to.deep.equal([2160, 1800])
    })
  })

  describe('while others are away', () => {
    it('never passes off a span as whole without a site', async () => {
      await handedIn(mesh.stage, 'east')
      await mesh.end('east')
      const out = mesh.stage.path('away.csv')
      const refused = await tried('beta', `signal export heat -o ${out}`)
      expect([refused.code === 0, existsSync(out)]).to.deep.equal([false, false])
      expect(refused.stderr).to.match(/east did not answer[^]*--partial/)
      expect((await json('beta', `signal export heat --partial -o ${out}`)).missing).to.contain('east did not answer')
      expect(readingsIn(await readFile(out, 'utf8'), 'east')).to.have.length(5415)
      expect(await did('beta', 'signal heat --from 1h')).to.contain('incomplete: east did not answer')
    })

    it('names a cell that does not answer, and still exports the own site', async () => {
      await mesh.end('alpha')
      expect((await tried('beta', `signal export heat ${span(0, 1)}`)).stderr).to.contain(
        'the cell alpha did not answer',
      )
      expect(readingsIn(await did('beta', 'signal export heat --site beta'), 'beta')).to.deep.equal(HEAT.beta)
    })
  })
})
