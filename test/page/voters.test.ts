import { writeFile } from 'node:fs/promises'
import type { NodeHere } from '../helpers/here.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('the page while one of three voters is away', () => {
  const env = { KAIROS_API_PORT: '0', KAIROS_WATCH_FOR_S: '1', KAIROS_WATCH_STEP_S: '1' }
  let stage: Stage
  let looking: Looking
  let last: NodeHere
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('advises to start it, and ends its warnings when it is back', async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one', env)
    for (const name of ['two', 'three']) {
      const ticket = (await stage.did('one', ['invite', '--role', 'full', '-q'])).trim()
      await stage.did(name, ['join', ticket, '--name', name, '--listen', '/ip4/127.0.0.1/tcp/0'], { env })
      last = await stage.run(name, env)
    }
    // A node that is no member yet would get no copy, and its absence would then show nowhere.
    await eventually(
      'all three vote',
      async () => (await stage.did('one', ['members'])).match(/ voter +voter /g)?.length === 3,
    )
    await writeFile(stage.path('note'), 'A note.')
    await stage.did('one', ['add', stage.path('note')])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
    const { page } = looking
    const allHeld = page.locator('.figures .value').getByText(/^([1-9]\d*) of \1$/)
    await allHeld.waitFor()
    await last.stop()
    await allHeld.waitFor({ state: 'hidden' })
    const alert = page.locator('.alert', { hasText: 'three is not connected' })
    await alert
      .getByText(/Start it/)
      .first()
      .waitFor()
    await stage.run('three', env)
    await alert.first().waitFor({ state: 'hidden' })
    await allHeld.waitFor()
  })
})
