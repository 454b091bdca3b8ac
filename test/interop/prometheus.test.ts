import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { freePort } from '../helpers/ports.ts'
import { LONGEST_START_MS, Stage } from '../helpers/processes.ts'
import { callApi } from '../helpers/sensing/kept-readings.ts'
import { requireProgram, startServer } from './programs.ts'

const MINUTES = 30
const valueOf = (sensor: number, minute: number): number => 230 * Math.sin(1 + 100 * sensor + minute)

describe('kept readings in Prometheus', function () {
  this.timeout(4 * LONGEST_START_MS)
  const start = Math.floor(Date.now() / 1000) - 3600
  let [stage, prometheus, url] = []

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

  async function range(query: string) {
    const search = new URLSearchParams({ query, start, end: start + 60 * (MINUTES - 1), step: 60 })
    const { data, warnings } = await (await fetch(`${url}/api/v1/query_range?${search}`)).json()
    expect(warnings).to.equal(undefined)
    return data.result.map(({ metric, values }) => ({ metric, values: values.map(([, text]) => Number(text)) }))
  }
  const sent = (sensor: number) => Array.from({ length: MINUTES }, (_, minute) => valueOf(sensor, minute))

  before(async () => {
    requireProgram('prometheus', 'install the package prometheus')
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.run('one')
    await push('home.tank', '--level', 1)
    await push('home', '--series', 300)
    await push('private', '--level', 1)
    const token = await stage.did('one', 'token create grafana --allow readings.read:home --for 365d -q'.split(' '))
    const node = new URL('/api/v1/prometheus/read', (await callApi(stage, 'one', '/ping')).url)
    const remote = {
      url: node,
      read_recent: true,
      filter_external_labels: false,
      authorization: { credentials: token.trim() },
    }
    await writeFile(stage.path('prometheus.yml'), JSON.stringify({ remote_read: [remote] }))
    const address = `127.0.0.1:${await freePort()}`
    const files = [`--config.file=${stage.path('prometheus.yml')}`, `--storage.tsdb.path=${stage.path('tsdb')}`]
    prometheus = startServer('prometheus', [...files, `--web.listen-address=${address}`])
    url = `http://${address}`
    await prometheus.until(
      'Prometheus is ready',
      async () => (await fetch(`${url}/-/ready`).catch(() => undefined))?.ok,
    )
  })
  after(async () => {
    await prometheus?.stop('SIGKILL')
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

  it('finds nothing that the matchers or the token exclude', async () => {
    for (const query of ['private', 'up', 'home_tank{site!~"o.."}', 'home_tank{site=~"n"}'])
      expect(await range(query), query).to.deep.equal([])
  })
})
