import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import type { BrowserContext } from 'playwright-core'
import { findChromium, startChromium } from '../browser/chromium.ts'
import { findFirefox, NO_FIREFOX, startFirefox } from '../browser/firefox.ts'
import { writeTree } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

const ROOMS = [
  'Coherence',
  'Content',
  'Palace',
  'Programs',
  'Data',
  'Chain',
  'Journal',
  'Memory',
  'Practice',
  'Node',
  'Mesh',
]
const SVG = '<svg xmlns="http://www.w3.org/2000/svg"/>'

let stage: Stage
let looking: Looking
const did = (...args: string[]) => stage.did('one', args)
const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
const button = (name: string) => looking.page.getByRole('button', { name, exact: true })
const link = (name: string) => looking.page.getByRole('link', { name, exact: true }).last()
const field = (name: string) => looking.page.getByRole('dialog').getByLabel(name)
const enter = (name: string) => looking.page.getByRole('navigation', { name: 'Rooms' }).getByText(name).click()

async function save(): Promise<void> {
  await button('Save').click()
  await looking.page.getByRole('dialog').waitFor({ state: 'detached' })
  await looking.page.locator('.carried', { hasText: 'Saved.' }).getByRole('button').click()
}

describe('the main paths of the page in Chromium (short)', function () {
  mainPaths(this, () => startChromium(findChromium()!))
})

describe('the main paths of the page in Firefox', function () {
  before(function () {
    if (findFirefox() !== undefined) return
    console.error(`      NOT RUN: ${NO_FIREFOX}`)
    this.skip()
  })
  mainPaths(this, () => startFirefox(findFirefox()!))
})

function mainPaths(suite: Mocha.Suite, start: () => Promise<BrowserContext>): void {
  // Each test continues where the one before has ended.
  suite.bail(true)
  before(async () => {
    stage = await Stage.open()
    await did('init', '--name', 'one', '--profile', 'test')
    await serve(stage, 'one')
    await writeTree(stage.path(), { 'note.txt': 'A quokka.', 'notes/list.txt': 'milk' })
    await did('folder', 'add', stage.path('notes'))
    looking = await Looking.in(await start(), (await did('ui', '--no-open')).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('signs in, verifies an epoch, and opens every room', async () => {
    await sees('Verified here')
    for (const room of ROOMS) {
      await enter(room)
      await looking.page
        .locator(`${room === 'Data' ? 'state' : room.toLowerCase()}-room h1`)
        .waitFor({ state: 'attached' })
    }
  })
  it('pins a file, asks in spite of a double click, and writes into a private folder', files)
  it('adds a key, refuses to overwrite a value that was not shown, and deletes the key', keys)
  it('creates a space, and sets, changes and deletes a register', registers)
  it('shows the value and the chart of a signal with the defaults, and removes it', signals)
  it('writes a glyph and its next version, and keeps what was typed until it is discarded', glyphs)
}

async function files(): Promise<void> {
  const { page } = looking
  await enter('Content')
  await page.getByLabel('Add files').setInputFiles(stage.path('note.txt'))
  await link('note.txt').click()
  await page.locator('content-view').getByText('A quokka.').waitFor()
  await button('Unpin…').dblclick()
  await sees('Every node may then delete its copy of note.txt.')
  await button('Unpin').click()
  await sees('note.txt is unpinned.')
  await button('Dismiss').first().click()
  await link('notes').click()
  await link('list.txt').waitFor()
  await page.getByLabel('Add files').setInputFiles(stage.path('note.txt'))
  await sees('In the private folder notes')
  assert.equal(await readFile(stage.path('notes/note.txt'), 'utf8'), 'A quokka.')
}

async function keys(): Promise<void> {
  const { keyboard } = looking.page
  await enter('Data')
  await button('Add a key').click()
  await field('Key').pressSequentially('app/größe')
  await keyboard.press('Tab')
  await keyboard.type('one\ntwo')
  await save()
  assert.equal((await did('kv', 'get', 'app/größe')).trim(), 'one\ntwo')
  await button('Change app/größe').click()
  await field('Value').fill('mine')
  await did('kv', 'set', 'app/größe', 'theirs', '--for', '1h')
  await button('Save').click()
  await sees('The key has a value that was not shown here')
  await sees('Its value now: theirs')
  await save()
  await looking.page.getByRole('row', { name: /mine .* (expires|lease)/ }).waitFor()
  await looking.confirm(button('Delete…'))
  await sees('There are no keys here.')
}

async function registers(): Promise<void> {
  const list = looking.page.locator('register-list')
  await list.getByLabel('Name of the space').fill('crew')
  await looking.page.keyboard.press('Enter')
  await button('Add a register').click()
  await field('Key').fill('crew/plan')
  await field('Value').fill('north')
  await save()
  await button('Change crew/plan').click()
  await field('Value').fill('south')
  await save()
  await list.getByText('south').waitFor()
  assert.equal(await did('reg', 'get', 'crew/plan'), 'south\n')
  await looking.confirm(button('Delete…'))
  await list.getByText('There are no registers here.').waitFor()
}

async function signals(): Promise<void> {
  const { page } = looking
  await enter('Coherence')
  await button('Add a signal').click()
  await field('Name, in lower case').fill('heat')
  await page.keyboard.press('Enter')
  const command = await page.locator('.ticket').innerText()
  const [, authorization, body, url] = /'Authorization: (.*)' --data-binary '(.*)' '(.*)'/.exec(command)!
  assert.equal((await fetch(url!, { method: 'POST', headers: { authorization: authorization! }, body })).status, 204)
  await link('See the signal').click()
  await page.getByRole('cell', { name: '21.5' }).waitFor()
  await page.locator('signal-plot canvas').waitFor()
  await looking.confirm(button('Remove…'))
  await sees('The signal heat is removed from this node.')
  await page.getByText('Signal “heat” by site').waitFor({ state: 'detached' })
}

async function glyphs(): Promise<void> {
  const { page } = looking
  await enter('Practice')
  await button('Write a glyph').click()
  await field('Name').fill('Tide')
  await field('Guidance').fill('Breathe **slowly**.\n')
  await field('Seconds in').fill('4-700')
  await page.keyboard.press('Escape')
  await button('Save').click()
  await page.getByRole('alert').getByText('“Seconds in, held, out and at rest”').waitFor()
  await field('Seconds in').fill('4-7-8')
  const fileOf = (name: string) => ({ name, mimeType: 'image/svg+xml', buffer: Buffer.from(`${SVG}<!-- ${name} -->`) })
  await field('Pictures').setInputFiles([fileOf('a wave.svg'), fileOf('b.svg')])
  await save()
  await page.locator('.guidance strong').getByText('slowly').waitFor()
  await button('Change this glyph').click()
  await field('Guidance').fill('Breathe *gently*.')
  await field('Keep b.svg').uncheck()
  await save()
  await page.locator('.guidance em').getByText('gently').waitFor()
  const { glyph } = JSON.parse(await did('glyph', 'show', 'Tide', '--json'))
  assert.deepEqual([glyph.version, glyph.breath, glyph.media.length], [2, [4, 7, 8, 0], 1])
  assert.match(await did('cat', glyph.media[0].cid), /a wave/)
}
