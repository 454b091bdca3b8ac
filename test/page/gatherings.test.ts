import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('the page: gatherings', () => {
  let stage: Stage
  let looking: Looking
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    await stage.did('one', ['glyph', 'add', '--included'])
    await stage.did('one', ['practice', 'gather', 'resonance', '--at', '30m', '--for', '20m'])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('counts down in mesh time, whatever the browser’s clock says, and starts and ends the pacer', async () => {
    const { page } = looking
    const button = (name: string) => page.getByRole('button', { name, exact: true })
    await page.clock.install({ time: '2020-01-01' })
    await page.reload()
    await page.getByRole('link', { name: 'Practice', exact: true }).click()
    await page.getByText(/^begins in (2\d:\d\d|30:00)$/).waitFor()
    await button('Take part').click()
    await button('Taking part').waitFor()
    await looking.inspect('practice-gathering')
    // The node's time does not leap with that of the page.
    await page.route('**/api/v1/gatherings', () => undefined)
    await page.clock.fastForward('30:00')
    await page.getByRole('heading', { level: 1, name: 'Resonance' }).waitFor()
    await button('End').waitFor()
    await page.clock.fastForward('20:00')
    await button('Begin').waitFor()
  })
})
