import { assert } from 'chai'
import { Stage } from '../helpers/processes.ts'
import { Looking } from './browser.ts'

/** The glyph "Resonance" has a cycle of ten seconds. */
const CYCLE_MS = 10_000
const SINCE = `performance.timeOrigin + document.querySelector('practice-pacer').since`

describe('the page: mesh time', () => {
  let stage: Stage
  let looking: Looking
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.run('one')
    await stage.did('one', ['glyph', 'add', 'bootstrap/glyphs'])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('shows the clock with its state', async () => {
    await looking.page.getByRole('link', { name: 'Node', exact: true }).click()
    await looking.page.locator('mesh-clock').getByText('in step').waitFor()
    await looking.inspect('node-clock')
  })

  it('counts the breaths of the pacer from the origin of mesh time', async () => {
    const { page } = looking
    await page.getByRole('link', { name: 'Practice', exact: true }).click()
    await page.getByRole('button', { name: 'Resonance' }).click()
    await page.getByText('Breathe in for five seconds').first().waitFor()
    await page.getByRole('button', { name: 'Begin', exact: true }).click()
    await page.getByRole('button', { name: 'End', exact: true }).waitFor()
    const phaseMs = (await page.evaluate<number>(SINCE)) % CYCLE_MS
    assert.isBelow(Math.min(phaseMs, CYCLE_MS - phaseMs), 500)
  })
})
