import { expect } from 'chai'
import { Stage } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'

describe('the tokens on the page', () => {
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one', [], { bin: INSTALLED })
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('can be created, listed and revoked', async () => {
    const { page } = looking
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
    await page.getByRole('link', { name: 'Node', exact: true }).click()
    await press('Create a token')
    await page.getByLabel('Name of the program').fill('shop')
    await page.getByLabel('Rights, one on each line').fill('pin.read\nname.set:shop-\n')
    await looking.inspect('token-form')
    await press('Issue the token')
    const token = (await page.locator('token-dialog pre').textContent())!
    await stage.did('one', ['--token', token, 'pin', 'ls'])
    await press('Copy')
    await page.getByRole('button', { name: 'Copied' }).waitFor()
    await press('Close')
    await press('Revoke…')
    await looking.inspect('tokens')
    await press('Revoke permanently')
    await page.locator('token-list').getByText('revoked,').waitFor()
    expect((await stage.kairos('one', ['--token', token, 'pin', 'ls'])).stderr).to.include('was revoked')
  })
})
