import { expect } from 'chai'
import { LONGEST_START_MS, Stage } from '../helpers/processes.ts'
import { callApi } from '../helpers/sensing/kept-readings.ts'
import { startPrometheus } from '../helpers/servers/prometheus.ts'
import { requireProgram } from './programs.ts'

const MINUTES = 30
const valueOf = (sensor: number, minute: number): number => 230 * Math.sin(1 + 100 * sensor + minute)

describe('kept readings in Prometheus', function () {
  this.timeout(4 * LONGEST_START_MS)
  const start = Math.floor(Date.now() / 1000) - 3600
  let [stage, prometheus] = []

  async function push(name: string, flag: string, sensors: number): Promise<void> {
    await stage.did('one', ['signal', 'add', name, '--push', flag, '--keep', '1d'])
    const body = Array.from({ length: sensors * MINUTES }, (_, k) => {
      const [sensor, minute] = [k % sensors, Math.floor(k / sensors)]
      return `climate,site=shed,sensor-id=s${sensor} c=${valueOf(sensor, minute)} ${start + 60 * minute}`
    }).join('\n')
    expect((await callApi(stage, 'one', `/write?db=${name}&precision=s`, { method: 'POST', body })).status).to.equal(
      204,
    )
  }

  const range = (query: string) => prometheus.range(query, start, MINUTES)
  const sent = (sensor: number) => Array.from({ length: MINUTES }, (_, minute) => valueOf(sensor, minute))

  before(async () => {
    requireProgram('prometheus', 'install the package prometheus')
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.run('one')
    await push('home.tank', '--level', 1)
    await push('home', '--series', 300)
    await push('private', '--level', 1)
    prometheus = await startPrometheus(stage, 'one')
  })
  after(async () => {
    await prometheus?.stop()
    await stage?.close()
  })

  it('answers a range query bit for bit', async () => {
    const metric = { __name__: 'home_tank', signal: 'home.tank', site: 'one' }
    expect(await range('home_tank')).to.deep.equal([{ metric, values: sent(0) }])
    expect(await range('{signal=~"home.t.*", site!="two", room=""}')).to.have.length(1)
  })

  it('keeps 300 series apart, and selects among them', async () => {
    const all = await range('home')
    expect(all).to.have.length(300)
    for (const { metric, values } of all) expect(values).to.deep.equal(sent(Number(metric.sensor_id.slice(1))))
    const some = await range('home{sensor_id=~"s1.", field="c", measurement="climate", site="one", tag_site="shed"}')
    expect(some).to.have.length(10)
  })

  it('gives the mean of a week over 300 series, from the readings and from their hourly sums', async function () {
    this.timeout(10 * LONGEST_START_MS)
    await stage.did('one', 'signal add home.week --push --series --keep 1d'.split(' '))
    const end = start - (start % 3600)
    for (let hour = 168; hour > 0; hour--) {
      const line = (_, k: number) => `m,s=${k % 300} c=${k % 300} ${end - 3600 * hour + 60 * Math.floor(k / 300)}`
      const init = { method: 'POST', body: Array.from({ length: 18_000 }, line).join('\n') }
      expect((await callApi(stage, 'one', '/write?db=home.week&precision=s', init)).status).to.equal(204)
    }
    for (const [query, value] of Object.entries({
      'avg(avg_over_time(home_week[7d]))': 149.5,
      'sum(count_over_time(home_week[7d]))': 3_024_000,
      'sum(sum_over_time(home_week:hourly_sum[7d]))': 149.5 * 3_024_000,
    }))
      expect((await prometheus.range(query, end - 1, 1))[0].values[0], query).to.be.closeTo(value, 1e-6)
  })

  it('finds nothing that the matchers or the token exclude', async () => {
    for (const query of ['private', 'up', 'home_tank{site!~"o.."}', 'home_tank{site=~"n"}'])
      expect(await range(query), query).to.deep.equal([])
  })
})
