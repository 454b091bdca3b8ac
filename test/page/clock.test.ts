import { assert } from 'chai'
import { eventually, Stage } from '../helpers/processes.ts'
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
    await looking.page.locator('mesh-clock').getByText('knows mesh time').waitFor()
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

  it('begins each breath on a beat of the oscillator that the person has chosen', async () => {
    const { page } = looking
    await stage.did('one', 'signal add breath --oscillator --rhythm 8s --start-phase 90'.split(' '))
    await page.reload()
    await page.getByRole('link', { name: 'Practice', exact: true }).click()
    await page.getByLabel('The beats of the signal breath').check()
    await looking.inspect('practice-follow')
    await page.getByRole('button', { name: 'Begin', exact: true }).click()
    await page.getByText('The pacer follows the signal breath.').waitFor()
    assert.closeTo((await page.evaluate<number>(SINCE)) % 8000, 6000, 500)
    await stage.did('one', 'signal rm breath'.split(' '))
    await page.getByText('The signal breath is silent').waitFor()
    await stage.did('one', 'signal add breath --oscillator --rhythm 8s --start-phase 180'.split(' '))
    await eventually('the pacer has moved', () => page.evaluate<boolean>(`Math.abs((${SINCE}) % 8000 - 4000) < 500`))
  })
})
