import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import type { Locator } from 'playwright-core'
import { eventually, Stage } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'
import { writeTree } from '../helpers/content/gateway.ts'

const COPY = 'list.conflict-laptop-1a2b3c4d.txt'

describe('files on the page (short)', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one', [], { bin: INSTALLED })
    await writeTree(stage.path(), {
      'notes/list.txt': 'milk',
      [`notes/${COPY}`]: 'butter',
      'desk/secret.txt': 'for my eyes only',
      'desk/list.txt': 'eggs',
      'desk/tree/deep/leaf.txt': 'leaf',
      'desk/Bulk Invoice 7.txt': 'the same bytes',
      'desk/twin.txt': 'the same bytes',
      'desk/paper.pdf': '%PDF-1.4\n',
      'desk/late.txt': 'a quokka comes late',
      'desk/input.txt': 'for a job',
      'job.js': 'export default () => 42',
      ...Object.fromEntries(Array.from({ length: 8 }, (_, k) => [`desk/${k}.txt`, `number ${k}`])),
    })
    await mkdir(stage.path('desk/tree/empty'))
    await stage.did('one', ['folder', 'add', stage.path('notes')])
    looking = await Looking.at(`${(await stage.did('one', ['ui', '--no-open'])).trim()}/content`)
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const link = (name: string) => looking.page.getByRole('link', { name, exact: true }).last()
  const button = (name: string | RegExp) => looking.page.getByRole('button', { name, exact: true })
  const enter = (name: string) => looking.page.getByRole('navigation', { name: 'Rooms' }).getByText(name).click()
  const pinned = () => looking.page.getByRole('heading', { name: 'Pinned files' })
  const pins = () => stage.did('one', ['pin', 'ls'])
  const inNotes = (path: string) => readFile(stage.path('notes', path), 'utf8')
  async function closeResults(): Promise<void> {
    const buttons = looking.page.locator('.results').getByRole('button', { name: /^(Close|Dismiss)$/ })
    while ((await buttons.count()) > 0) await buttons.first().click()
  }

  /** Drags files from the disk as the system does, and holds them over the target before it lets go. */
  async function drop(target: Locator, hint: string, ...names: string[]): Promise<void> {
    await target.evaluate((element) => element.scrollIntoView({ block: 'center' }))
    const box = (await target.boundingBox())!
    const debug = await looking.page.context().newCDPSession(looking.page)
    const data = { items: [], files: names.map((name) => stage.path('desk', name)), dragOperationsMask: 1 }
    const send = (type: 'dragEnter' | 'dragOver' | 'drop') =>
      debug.send('Input.dispatchDragEvent', { type, x: box.x + box.width / 2, y: box.y + box.height / 2, data })
    for (const type of ['dragEnter', 'dragOver', 'dragOver'] as const) await send(type)
    await sees(hint)
    assert.deepEqual(await target.boundingBox(), box)
    await send('dragOver')
    await send('drop')
    await debug.detach()
  }

  it('go into the private folder on whose card they are dropped, and replace nothing', async () => {
    await drop(looking.page.locator('.cards > li'), 'into the private folder notes.', 'secret.txt', 'list.txt')
    await sees('Its name was taken, so it is called list (2).txt.')
    await eventually('both are there', async () => existsSync(stage.path('notes/secret.txt')))
    const found = await Promise.all(['secret.txt', 'list.txt', 'list (2).txt'].map(inNotes))
    assert.deepEqual(found, ['for my eyes only', 'milk', 'eggs'])
    await looking.check('phone', 'dark')
    await looking.check('laptop', 'light')
  })

  it('are not pinned without a question if they miss the card', async () => {
    await drop(looking.page.getByText('A private folder is encrypted'), 'without encryption', 'secret.txt')
    await sees('secret.txt would be pinned without encryption.')
    await looking.page.keyboard.press('Escape')
    assert.doesNotMatch(await pins(), /secret|list/)
    await closeResults()
  })

  it('go into the opened folder as a directory, and can be deleted there', async () => {
    await link('notes').click()
    await drop(link('secret.txt'), 'into the private folder notes.', 'tree')
    await sees('In the private folder notes')
    assert.equal(await inNotes('tree/deep/leaf.txt'), 'leaf')
    assert.ok(existsSync(stage.path('notes/tree/empty')))
    await closeResults()
    await drop(link('tree'), 'into the private folder notes/tree.', 'late.txt')
    await sees('In the private folder notes/tree')
    await closeResults()
    await looking.confirm(button('Delete secret.txt'))
    await sees('secret.txt is deleted.')
    await link('secret.txt').waitFor({ state: 'detached' })
    assert.ok(!existsSync(stage.path('notes/secret.txt')))
    await closeResults()
  })

  it('are settled only as they were shown', async () => {
    await button('Settle the conflict of list.txt').click()
    await sees('milk')
    await writeFile(stage.path('notes/list.txt'), 'an edit that was never shown')
    await button('Keep the version from laptop').click()
    await sees(/has changed since it was shown/)
    assert.equal(await inNotes('list.txt'), 'an edit that was never shown')
    await sees('an edit that was never shown')
    await button('Keep the version from laptop').click()
    await sees('The conflict is settled.')
    assert.equal(await inNotes('list.txt'), 'butter')
  })

  it('show their earlier versions, and say at once that a link needs HTTPS', async () => {
    await link('list.txt').click()
    await button('Earlier versions').click()
    await button(/^Preview list\.txt from .* \d\d:\d\d:\d\d$/)
      .last()
      .click()
    await looking.page.locator('changes-dialog content-view').getByText('milk').waitFor()
    await looking.page.keyboard.press('Escape')
    await button('Send to somebody…').click()
    await sees('A link needs a full node of this cell that serves HTTPS')
    assert.equal(await button('Make the link').count(), 0)
    await looking.page.keyboard.press('Escape')
  })

  it('are two files if they have the same bytes, and one stays when the other is unpinned', async () => {
    await enter('Content')
    await drop(pinned(), 'without encryption', 'Bulk Invoice 7.txt', 'twin.txt')
    for (const name of ['Bulk Invoice 7.txt', 'twin.txt']) await link(name).waitFor()
    await closeResults()
    await button('Unpin twin.txt').dblclick()
    await sees('The same content stays pinned as Bulk Invoice 7.txt.')
    await button('Unpin').click()
    await link('twin.txt').waitFor({ state: 'detached' })
    assert.equal(await stage.did('one', ['cat', 'Bulk Invoice 7.txt']), 'the same bytes')
  })

  it('are one row for all their versions, which are listed below it and dropped one by one or together', async () => {
    for (const input of ['first', 'second', 'third'])
      await stage.did('one', ['add', '-', '--name', 'diary.txt'], { input })
    await button('3 versions of diary.txt').click()
    assert.equal(await looking.page.getByRole('link', { name: 'diary.txt', exact: true }).count(), 1)
    await link('Version 3').waitFor()
    await looking.inspect('files-versions', ['phone', 'laptop'])
    await link('Version 1').click()
    await looking.page.locator('content-view').getByText('first').waitFor()
    await looking.confirm(button('Unpin…'))
    await button('2 versions of diary.txt').waitFor()
    assert.equal(await stage.did('one', ['cat', 'diary.txt~1']), 'second')
    await closeResults()
    await button('Unpin diary.txt').click()
    await sees('diary.txt is removed with all its 2 versions')
    await button('Unpin').click()
    await link('diary.txt').waitFor({ state: 'detached' })
    assert.doesNotMatch(await pins(), /diary/)
    await closeResults()
  })

  it('are pinned as a directory, and found by any part of their names', async () => {
    const numbers = Array.from({ length: 8 }, (_, k) => `${k}.txt`)
    await drop(pinned(), 'without encryption', 'tree', 'paper.pdf', 'input.txt', ...numbers)
    await sees(/^Held by all: 1[12]$/)
    await link('tree').waitFor()
    assert.equal(await stage.did('one', ['cat', 'tree/deep/leaf.txt']), 'leaf')
    await closeResults()
    await looking.page.getByLabel('Filter by name').pressSequentially('invoice')
    await link('tree').waitFor({ state: 'detached' })
    await link('Bulk Invoice 7.txt').waitFor()
    await looking.page.getByLabel('Filter by name').clear()
  })

  it('are saved if they are PDFs, and never opened with the page’s origin', async () => {
    await link('paper.pdf').click()
    const save = link('Save the PDF, and open it from the downloads')
    const [saved] = await Promise.all([looking.page.waitForEvent('download'), save.click()])
    assert.equal(saved.suggestedFilename(), 'paper.pdf')
    const asked = `fetch(${JSON.stringify(await save.getAttribute('href'))})`
    const disposition = `${asked}.then(({ headers }) => headers.get('content-disposition'))`
    assert.equal(await looking.page.evaluate(disposition), 'attachment')
    await looking.confirm(button('Unpin…'))
    await sees('paper.pdf is unpinned.')
    await pinned().waitFor()
    await closeResults()
  })

  it('say why they stay pinned', async () => {
    await stage.did('one', ['job', 'run', stage.path('job.js'), '--input', `text=${stage.path('desk/input.txt')}`])
    await looking.confirm(button('Unpin input.txt'))
    await sees(/^input\.txt stays pinned, because it is kept for: a job \(until /)
    await closeResults()
  })

  it('guard the page while they are sent, and report a failure in another room', async () => {
    const { page } = looking
    const cut = Promise.withResolvers<void>()
    await page.route('**/api/v1/add?*', (route) => cut.promise.then(() => route.abort()), { times: 1 })
    await drop(pinned(), 'without encryption', 'late.txt')
    await page.getByRole('region', { name: 'Upload of late.txt' }).waitFor()
    await enter('Programs')
    await page.locator('carried-actions').getByText('Upload of late.txt').waitFor()
    const asked = page.waitForEvent('dialog').then((dialog) => dialog.dismiss())
    await Promise.all([asked, page.evaluate('void setTimeout(() => location.reload())')])
    cut.resolve()
    await page.locator('carried-actions').getByText('Not kept: late.txt.').waitFor()
  })

  it('are found by a search that is open', async () => {
    await looking.page.getByRole('searchbox', { name: 'Search the mesh' }).fill('wombat')
    await looking.page.keyboard.press('Enter')
    await sees('Nothing was found.')
    await writeFile(stage.path('zoo.txt'), 'a wombat')
    await stage.did('one', ['add', stage.path('zoo.txt')])
    await link('zoo.txt').waitFor()
  })
})
