import assert from 'node:assert/strict'
import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('the page: memory', () => {
  let stage: Stage
  let looking: Looking
  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    await stage.did('one', ['memory', 'snapshot', '--note', 'old <b>pump</b>'])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('takes a snapshot, finds it by a word, shows its time, and forgets it', async () => {
    const { page } = looking
    const button = (name: string) => page.getByRole('button', { name, exact: true })
    await page.getByRole('link', { name: 'Memory', exact: true }).click()
    await page.getByText('old <b>pump</b>').waitFor()
    await page.getByLabel('Note').fill('new meter')
    await button('Take a snapshot').click()
    await page.getByRole('cell', { name: 'new meter' }).waitFor()
    await looking.inspect('memory-room')
    await page.getByLabel('Search memories').fill('METER')
    await page.getByText('old <b>pump</b>').waitFor({ state: 'detached' })

    await page.getByLabel('Time').fill('2020-01-01T12:00')
    await button('Show').click()
    await page.getByRole('alert').waitFor()
    await page
      .getByLabel('Time')
      .fill(await page.evaluate(`new Date().toLocaleString('sv').replace(' ', 'T').replace(/:00$/, '')`))
    await button('Show').click()
    await page.getByRole('columnheader', { name: 'Epoch' }).waitFor()

    await button('Forget').click()
    await page.getByRole('dialog').getByText('Backups that were made before keep it.').waitFor()
    await page.getByRole('dialog').getByRole('button', { name: 'Forget' }).click()
    await page.getByText('No memory has these words.').waitFor()
    const calls = await stage.did('one', ['journal', 'ls', '--kind', 'call', '--json'])
    assert.equal(calls.match(/memory\/forget/g)?.length, 1, 'the dry run has no entry')
  })
})
