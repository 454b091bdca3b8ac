import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('the page: alerts and forecasts', () => {
  let stage: Stage
  let looking: Looking
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one', { KAIROS_WATCH_FOR_S: '1', KAIROS_WATCH_STEP_S: '1' })
    await stage.did('one', ['alerts'])
    const { url, token } = await stage.json('one', 'signal add heat --push --level --times utc'.split(' '))
    await stage.did('one', ['alerts'])
    const now = Math.floor(Date.now() / 1000)
    const lines = Array.from({ length: 200 }, (_, at) => `t v=${20 + Math.sin(at / 5)} ${now - 200 + at}000000000`)
    await fetch(url, { method: 'POST', body: lines.join('\n'), headers: { authorization: `Token ${token}` } })
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('shows an alert at the top of the first room, and silences it', async () => {
    const list = looking.page.locator('alert-list')
    await list.getByText('heat: no readings arrive from one').waitFor()
    await looking.page.getByRole('heading', { level: 1, name: /nearly all is well|something is wrong/ }).waitFor()
    await looking.inspect('mesh-alert')
    await list.getByRole('button', { name: 'Silence for two hours' }).click()
    await list.getByText('It is silenced.').waitFor()
  })

  it('draws the forecast of a signal as a band', async () => {
    const { page } = looking
    await page.getByRole('link', { name: 'Coherence', exact: true }).click()
    await page.getByLabel('Series').selectOption('heat')
    await page.getByText(/about [\d.]+, between/).waitFor()
    await page.locator('forecast-chart canvas').waitFor()
    await looking.inspect('coherence-forecast')
  })

  it('says why a forecast has failed', async () => {
    const { page } = looking
    const json = { error: { code: 'E_INTERNAL', message: 'the series cannot be read' } }
    await page.route('**/api/v1/forecast?*', (route) => route.fulfill({ status: 500, json }))
    await page.getByLabel('Series').selectOption('heat')
    await page.locator('forecast-chart').getByText('The series cannot be read.').waitFor()
  })

  it('forecasts from the cached series while the node is off', async () => {
    const { page } = looking
    await page.unroute('**/api/v1/forecast?*')
    await page.evaluate('navigator.serviceWorker.ready.then(() => undefined)')
    await stage.did('one', ['stop'])
    await page.reload()
    await page.getByLabel('Series').selectOption('heat')
    await page.getByText(/^\s*At .*: about [\d.]+, between[^]*This browser made the forecast/).waitFor()
    await page.locator('forecast-chart canvas').waitFor()
  })
})
