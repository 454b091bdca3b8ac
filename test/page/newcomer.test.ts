import { createReadStream } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { assert } from 'chai'
import { readTar } from '../../node/files/content/tar/read.ts'
import { firstLoadBytes, MAX_FIRST_LOAD_BYTES } from '../helpers/api/first-load.ts'
import { writeTree } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

const ODD = '50% of #1 <b>?.txt'

describe('the page of a new mesh (short)', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    await writeTree(stage.path(), {
      'Notes/list.txt': 'milk',
      'Notes/list.conflict-laptop-1a2b3c4d.txt': 'butter',
      'handbook/readme.md': 'Read this first.',
      [`handbook/deep/${ODD}`]: 'A zebra restores the backup.',
    })
    looking = await Looking.at('about:blank')
    await looking.page.addInitScript(`
      // WebKitGTK reports this language under LANG=C.UTF-8.
      Object.defineProperty(Navigator.prototype, 'language', { get: () => 'C' })
      window.kairosDesktop = {
        chooseFolder: async () => ${JSON.stringify(stage.path('Notes'))},
        reveal: async (path) => void (window.revealed = path),
      }`)
    await looking.page.goto((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const link = (name: string) => looking.page.getByRole('link', { name, exact: true })
  const enter = (name: string) => looking.page.getByRole('navigation', { name: 'Rooms' }).getByText(name).click()
  const press = (name: string) => looking.page.getByRole('button', { name }).first().click()
  const download = async (name: string) =>
    (await Promise.all([looking.page.waitForEvent('download'), link(name).click()]))[0]

  it('needs few bytes for its first screen', async () => {
    assert.isAtMost(await firstLoadBytes(), MAX_FIRST_LOAD_BYTES)
  })

  it('offers the first steps in plain words, and shows every room in a phone’s menu', async () => {
    const { page } = looking
    await sees('First steps')
    assert.notMatch(await page.locator('main').innerText(), /Byzantine|\|T\|/)
    await looking.check('phone', 'light')
    const rightEdges = await page.evaluate<number[]>(
      `[...document.querySelectorAll('.bar nav a')].map((room) => room.getBoundingClientRect().right)`,
    )
    assert.isAtMost(Math.max(...rightEdges), page.viewportSize()!.width)
  })

  it('draws no chart and reports no phase while there is no signal', async () => {
    const { page } = looking
    await enter('Coherence')
    await sees('This mesh has no signals yet')
    await sees('Comparing the machines’ clocks, because no node has a sensor.')
    assert.equal(await page.locator('canvas').count(), 0)
    await looking.check('laptop', 'dark')
    await enter('Chain')
    await page.locator('chain-room th button').first().waitFor()
    assert.notMatch(await page.locator('main').innerText(), /locked/i)
  })

  it('adds a signal, and gives the command that feeds it', async () => {
    const { page } = looking
    await enter('Mesh')
    await press('Add a signal')
    await page.getByLabel('Name, in lower case').fill('heat')
    await looking.check('phone', 'dark')
    await press('Add the signal')
    const [, authorization, body, url] = /'Authorization: (.*)' --data-binary '(.*)' '(.*)'/.exec(
      await page.locator('.ticket').innerText(),
    )!
    assert.equal((await fetch(url!, { method: 'POST', headers: { authorization: authorization! }, body })).status, 204)
    await link('See the signal').click()
    await sees('Signal “heat” by site')
  })

  it('adds a folder, and shows its recovery key until the person has kept it', async () => {
    const { page } = looking
    await enter('Mesh')
    await press('Add a folder')
    await press('Choose…')
    await press('Add the folder')
    await sees(/^AGE-SECRET-KEY-1/)
    await page.keyboard.press('Escape')
    await press('I have kept the key')
    await link('list.txt').waitFor()
    await press('Show in the file manager')
    assert.match(await page.evaluate<string>('window.revealed'), /\/Notes$/)
  })

  it('shows both sides of a conflict, and keeps the chosen one', async () => {
    const { page } = looking
    await press('Settle the conflict of list.txt')
    await sees('milk')
    await sees('butter')
    await looking.check('laptop', 'light')
    await press('Keep the version from laptop')
    await page.locator('folder-conflicts').waitFor({ state: 'detached' })
    assert.sameMembers(await readdir(stage.path('Notes')), ['.kairos-folder', 'list.txt'])
    assert.equal(await readFile(await (await download('Download list.txt')).path(), 'utf8'), 'butter')
  })

  it('invites a machine to the folder by a link', async () => {
    await press('Share…')
    await press('Invite a machine')
    await press('Make a link')
    await sees(/^kairos:\/\/join\//)
    await looking.check('phone', 'light')
    const invitation = await looking.page.locator('.ticket').first().innerText()
    await stage.did('laptop', ['join', invitation, '--name', 'laptop', '--listen', '/ip4/127.0.0.1/tcp/0'])
    await press('Close')
  })

  it('browses a pinned directory by addresses, and downloads it under its name', async () => {
    const { page } = looking
    await stage.did('one', ['add', '-r', '--pin', '--name', 'handbook', stage.path('handbook')])
    await enter('Content')
    await page.getByRole('row', { name: /^handbook Folder · \d+\sB · \d/ }).waitFor()
    await looking.check('laptop', 'dark')
    const archive = await download('Download handbook')
    const paths: string[] = []
    for await (const { path, content } of readTar(createReadStream(await archive.path())))
      for await (const _ of content ?? []) paths.push(path)
    assert.equal(archive.suggestedFilename(), 'handbook.tar')
    assert.sameMembers(paths, ['handbook/readme.md', `handbook/deep/${ODD}`])
    for (const name of ['handbook', 'deep', ODD]) await link(name).click()
    await sees('A zebra restores the backup.')
    await page.reload()
    await sees('A zebra restores the backup.')
    await looking.check('phone', 'dark')
  })

  it('finds words in pinned files, private files and the journal with one box, and opens the hits', async () => {
    const { page } = looking
    const search = async (words: string) => {
      await page.getByRole('searchbox', { name: 'Search the mesh' }).fill(words)
      await page.keyboard.press('Enter')
    }
    await search('"zebra (restore')
    await page.locator('mark').getByText('zebra').waitFor()
    await looking.check('phone', 'light')
    await link(ODD).click()
    await page.locator('content-view').getByText('A zebra restores the backup.').waitFor()
    await search('butter')
    await link('list.txt').click()
    await page.locator('content-view').getByText('butter').waitFor()
    await search('started')
    await link('Events').click()
    await page.locator('.hits a[href^="#/journal/"]').first().click()
    await page.getByRole('dialog', { name: /^Entry \d+$/ }).waitFor()
  })
})
