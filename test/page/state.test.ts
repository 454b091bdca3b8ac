import { expect } from 'chai'
import { Operators } from '../helpers/chain/operators.ts'
import { Looking } from './browser.ts'

describe('keys and registers on the page', () => {
  let mesh: Operators
  let looking: Looking
  const did = (node, ...args) => mesh.stage.did(node, args)

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'])
    // Each node writes while the other is stopped, so the two values are concurrent.
    for (const [node, plan] of Object.entries({ beta: 'south', alpha: 'north' })) {
      await mesh.run(node)
      await did(node, 'space', 'create', 'crew', '--writers', 'alpha,beta')
      await did(node, 'reg', 'set', 'crew/plan', plan)
      if (node === 'beta') await mesh.end(node)
    }
    await mesh.run('beta')
    await did('alpha', 'kv', 'set', 'other', 'x')
    looking = await Looking.at((await did('alpha', 'ui', '--no-open')).trim())
  })
  after(async () => {
    await looking?.close()
    await mesh?.close()
  })

  it('can be browsed, watched and resolved', async () => {
    const { page } = looking
    await page.getByRole('link', { name: 'Data', exact: true }).click()
    await page.getByRole('rowheader', { name: 'other' }).waitFor()
    const watching = page.waitForResponse(/kv\/watch\?prefix=YXBw/)
    await page.getByLabel('Prefix of the keys').fill('app/')
    await watching
    await did('alpha', 'kv', 'set', 'app/mode', '<b>fast</b>', '--for', '1h')
    await page.locator('key-list table').getByText('<b>fast</b>').waitFor()
    await page.locator('.changes').getByText('app/mode').waitFor()
    await page.getByText('2 concurrent values').waitFor()
    await looking.inspect('data')
    await looking.confirm(page.locator('register-list .line', { hasText: 'south' }).getByRole('button'))
    await page.getByText('2 concurrent values').waitFor({ state: 'detached' })
    expect(await did('alpha', 'reg', 'get', 'crew/plan')).to.equal('south\n')
  })

  it('are no longer watched once the room is left', async () => {
    const { page } = looking
    const ended = page.waitForEvent('requestfailed', (request) => request.url().includes('kv/watch'))
    await page.getByRole('link', { name: 'Mesh', exact: true }).click()
    expect((await ended).failure()?.errorText).to.equal('net::ERR_ABORTED')
  })
})
