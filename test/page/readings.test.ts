import { readFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Stage } from '../helpers/processes.ts'
import { importInto, readingsIn, series } from '../helpers/sensing/imported-readings.ts'
import { Looking, serve } from './browser.ts'

const HOUR = 3_600_000

describe('kept readings on the page', () => {
  const start = (Math.floor(Date.now() / HOUR) - 8000) * HOUR
  const heat = (mean: number) =>
    series(start, HOUR, 8000, (at) => Math.round(10 * (mean - 9 * Math.cos(at / 1394) + 3 * Math.sin(at / 3.82))) / 10)
  const sent = { north: heat(9), south: heat(19).filter((_, at) => at < 2000 || at >= 2700) }
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('north', ['init', '--name', 'north', '--profile', 'test'])
    await serve(stage, 'north')
    const ticket = await stage.did('north', ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did('south', ['join', ticket.trim(), '--name', 'south', '--profile', 'test'])
    await stage.run('south')
    for (const [site, readings] of Object.entries(sent)) {
      await stage.did(site, ['signal', 'add', 'heat', '--push', '--level', '--slot', '1h', '--keep', '400d'])
      await importInto(stage, site, 'heat', readings)
    }
    looking = await Looking.at((await stage.did('north', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('are drawn for all sites with their gaps, down to single readings, and can be downloaded', async () => {
    const { page } = looking
    const section = page.locator('readings-section')
    await page.getByRole('link', { name: 'Coherence', exact: true }).click()
    await section.getByText(/readings: 7,300, .* gaps: 1/).waitFor()
    await section.locator('canvas').scrollIntoViewIfNeeded()
    await looking.inspect('readings')
    const download = page.waitForEvent('download')
    await section.getByRole('button', { name: 'Download the readings' }).click()
    expect(readingsIn(await readFile(await (await download).path(), 'utf8'), 'south')).to.deep.equal(sent.south)
    await section.getByLabel('1 week').check()
    await section.getByText('Each dot is one reading.').waitFor()
    await looking.inspect('single-readings')
  })
})
