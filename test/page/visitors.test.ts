import { assert } from 'chai'
import type { StatusDocument } from '../../node/ops/status/schemas.ts'
import { clockOff } from '../helpers/cell/cell-faults.ts'
import { hourOfEvents } from '../helpers/sensing/hour-of-events.ts'
import { kairos } from '../helpers/kairos.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Looking } from './browser.ts'

describe('the page, for people of other languages and for who stays long', () => {
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    // Founded 20 days ago: what its genesis says is no longer worth anything.
    const env = clockOff(-20 * 24 * 60)
    await kairos(['--path', stage.path('one'), 'init', '--name', 'one', '--idle-epoch', '2s', '--profile', 'test'], {
      env,
    })
    await (await stage.runApart('one', [], { env })).stop()
    const now = Date.now()
    await stage.run('one')
    await stage.did('one', ['time', 'trust'])
    await eventually('an epoch is final', async () => {
      const { chain } = await stage.json<StatusDocument>('one', ['status'])
      return Date.parse(chain.time ?? '') > now
    })
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim(), 'de-DE')
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('speaks that of the browser', async () => {
    await looking.page.getByText('1 Knoten von 1 Betreiber, alles ist in Ordnung').waitFor()
    await looking.inspect('mesh-german')
  })

  it('says whom it believes in a mesh that is old, and what, also when it is loaded again', async () => {
    const { page } = looking
    const believed = page.getByText(/^Die Genesis ist als Anfang zu alt/)
    const before = await believed.innerText()
    await page.reload()
    assert.equal(await believed.innerText(), before)
    await page.getByRole('link', { name: 'Kette' }).click()
    await page.locator('chain-room th button').first().click()
    const [saved] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Mit Beweis speichern' }).click(),
    ])
    await page.keyboard.press('Escape')
    await page.getByLabel('Datei wählen').setInputFiles(await saved.path())
    await page.getByText(/Die Genesis ist als Beweis zu alt/).waitFor()
    await page.getByRole('link', { name: 'Mesh', exact: true }).click()
  })

  it('fits where people read from the right to the left', async () => {
    const { page } = looking
    await page.evaluate(`document.documentElement.dir = 'rtl'`)
    await looking.inspect('mesh-from-the-right')
    await page.getByRole('link', { name: 'Kohärenz' }).click()
    await page.getByRole('button', { name: 'Signal hinzufügen' }).waitFor()
    await looking.inspect('coherence-from-the-right')
  })

  it('does not grow in an hour of events', async () => {
    await looking.page.getByRole('link', { name: 'Mesh', exact: true }).click()
    const { before, after } = await hourOfEvents(looking.page)
    assert.isBelow(after, before + 5)
  })
})
