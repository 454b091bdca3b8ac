import { expect } from 'chai'
import { gaussian, mulberry32 } from '../../node/sensing/inputs/ingest/index.ts'
import { decodeProof } from '../../node/extras/sensing/readings/proof/file.ts'
import { readFile } from 'node:fs/promises'
import { LONGEST_START_MS, Stage } from '../helpers/processes.ts'
import { importInto, series } from '../helpers/sensing/imported-readings.ts'
import { installPython } from './python.ts'

const START = Date.parse('2025-03-01T12:00Z')
const RATE_HZ = 1000

const QUERY = `
import duckdb, json, sys
print(json.dumps(duckdb.execute(sys.argv[1], [sys.argv[2:]]).fetchall()))`

const CROSS_SPECTRUM = `
import duckdb, json, numpy, sys
from scipy.signal import csd
one, two = (duckdb.execute('select value from read_parquet(?) where site = ? order by time', [sys.argv[1], site]).fetchnumpy()['value'] for site in ('one', 'two'))
hertz, power = csd(one, two, fs=${RATE_HZ}, nperseg=${2 * RATE_HZ})
print(json.dumps(-numpy.angle(power[numpy.argmin(abs(hertz - 50))], deg=True)))`

/** 100 s of mains that wanders by 50 mHz, with a harmonic and noise. */
function mains(lagDegrees: number, seed: number) {
  const random = mulberry32(seed)
  return series(START, 1000 / RATE_HZ, 100 * RATE_HZ, (at) => {
    const phase = (2 * Math.PI * 50 * at) / RATE_HZ + 3 * Math.sin(at / RATE_HZ / 10) - (lagDegrees * Math.PI) / 180
    return 325 * Math.cos(phase) + 20 * Math.cos(3 * phase) + 30 * gaussian(random)
  })
}

describe('kept readings in DuckDB and SciPy', function () {
  this.timeout(2 * LONGEST_START_MS)
  const sent = { one: mains(0, 1), two: mains(37, 2) }
  let stage: Stage
  let python

  before(async () => {
    python = await installPython('duckdb==2.0.1', 'numpy==2.6.0', 'scipy==1.18.1')
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.run('one')
    const ticket = await stage.did('one', ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did('two', ['join', ticket.trim(), '--name', 'two', '--profile', 'test'])
    await stage.run('two')
    for (const [site, readings] of Object.entries(sent)) {
      await stage.did(site, ['signal', 'add', 'mains', '--push', '--rhythm', '50Hz', '--keep', '1d'])
      await importInto(stage, site, 'mains', readings)
    }
    for (const ending of ['csv', 'ndjson', 'parquet'])
      await stage.did('one', ['signal', 'export', 'mains', '-o', stage.path(`mains.${ending}`)])
  })
  after(() => stage?.close())

  for (const [ending, reader] of Object.entries({ csv: 'read_csv', ndjson: 'read_json', parquet: 'read_parquet' }))
    it(`DuckDB reads an export as ${ending}, bit for bit`, async () => {
      const sql = `select epoch_ms(time::timestamptz), value from ${reader}(?) where site = 'two' order by time`
      expect(await python(QUERY, sql, stage.path(`mains.${ending}`))).to.deep.equal(sent.two)
    })

  it('DuckDB reads the stored segments after a plain `kairos get`', async () => {
    await stage.did('one', ['signal', 'prove', 'mains', '--site', 'two', '-o', stage.path('proof')])
    const cids = [...decodeProof(await readFile(stage.path('proof'))).segments.keys()]
    for (const cid of cids) await stage.did('one', ['get', cid, '-o', stage.path(cid)])
    const sql = 'select epoch_ms(time), value from read_parquet(?) order by time'
    expect(await python(QUERY, sql, ...cids.map((cid) => stage.path(cid)))).to.deep.equal(sent.two)
  })

  it('a past lag agrees with SciPy’s cross spectrum within 0.5°', async () => {
    const { sites } = await stage.json<any>('one', ['signal', 'mains', '--from', '2025-03-01', '--to', '2025-03-02'])
    const theirs = await python(CROSS_SPECTRUM, stage.path('mains.parquet'))
    expect(theirs).to.be.closeTo(37, 0.5)
    expect(sites[1].lag.degrees).to.be.closeTo(theirs, 0.5)
  })
})
