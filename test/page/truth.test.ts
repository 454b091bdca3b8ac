import assert from 'node:assert/strict'
import { writeTree } from '../helpers/content/gateway.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

const env = { KAIROS_API_PORT: '0', KAIROS_WATCH_FOR_S: '1', KAIROS_WATCH_STEP_S: '1' }
let stage: Stage
let looking: Looking
const did = (...args: string[]) => stage.did('one', args)
const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
const button = (name: string | RegExp) => looking.page.getByRole('button', { name, exact: true })
const heading = (name: string | RegExp) => looking.page.getByRole('heading', { name, exact: true })
const enter = (name: string) => looking.page.getByRole('navigation', { name: 'Rooms' }).getByText(name).click()

async function visit(node: string, room: string): Promise<void> {
  await looking.page.goto('about:blank')
  await looking.page.goto(`${(await stage.did(node, ['ui', '--no-open'])).trim()}/${room}`)
}

async function join(name: string, role: string) {
  const ticket = (await did('invite', '--role', role, '-q')).trim()
  await stage.did(name, ['join', ticket, '--name', name, '--listen', '/ip4/127.0.0.1/tcp/0'], { env })
  return stage.run(name, env)
}

async function open(): Promise<void> {
  stage = await Stage.open()
  await did('init', '--name', 'one', '--profile', 'test')
  await serve(stage, 'one', env)
  looking = await Looking.at((await did('ui', '--no-open')).trim())
}

async function close(): Promise<void> {
  await looking?.close()
  await stage?.close()
}

describe('what the page of one node says', () => {
  before(open)
  after(close)

  it('asks before the last holder of copies is drained, and does not say that they move', async () => {
    await button('one').click()
    await button('Drain').click()
    await looking.page.locator('confirm-dialog').getByText('No other member takes copies.').waitFor()
    await looking.page.locator('confirm-dialog button.danger').click()
    await looking.page.locator('node-dialog').getByText('its copies stay, and nothing can be added').waitFor()
    await button('Stop draining').click()
    await button('Drain').waitFor()
  })

  it('words a label in the journal', async () => {
    await did('member', 'label', 'one', 'rack=row 3')
    await did('member', 'label', 'one', 'rack=')
    await visit('one', 'journal')
    await looking.page.getByLabel('Changes by users').check()
    await sees('Setting the label rack of one to row 3, by owner.')
    await sees('Removing the label rack of one, by owner.')
  })

  it('shows no entries of another kind when a load fails', async () => {
    const json = { error: { code: 'E_INTERNAL', message: 'the journal cannot be read' } }
    await looking.page.route('**/api/v1/journal?kind=seen*', (route) => route.fulfill({ status: 500, json }))
    await looking.page.getByLabel('Checks of other journals').check()
    await sees('The journal cannot be read.')
    assert.equal(await looking.page.locator('journal-room .log li').count(), 0)
  })

  it('names a folder in an alert, and words its silence in the journal', async () => {
    await writeTree(stage.path(), { 'notes/list.txt': 'milk' })
    await did('folder', 'add', stage.path('notes'))
    await did('folder', 'pause', 'notes')
    await enter('Mesh')
    await looking.page.locator('alert-list').getByText('folder notes is paused').waitFor()
    await button('Silence for two hours').first().click()
    await sees('It is silenced.')
    await did('folder', 'resume', 'notes')
    await enter('Journal')
    await sees(/The alert \S+ was silenced until/)
  })

  it('takes no dropped file in a room that has no use for it', async () => {
    await enter('Data')
    await heading('Keys').waitFor()
    const isOpened = await looking.page.evaluate(`{
      const dataTransfer = new DataTransfer()
      dataTransfer.items.add(new File(['x'], 'x.txt'))
      document.querySelector('main').dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true, cancelable: true }))
    }`)
    assert.equal(isOpened, false)
  })

  it('creates a second space, and saves a register that somebody has changed', async () => {
    const { page } = looking
    await did('space', 'create', 'crew')
    await page.getByRole('option', { name: 'crew' }).waitFor({ state: 'attached' })
    await page.getByLabel('Name of the space').fill('yard')
    await button('Create a space').click()
    await page.getByRole('option', { name: 'yard', selected: true }).waitFor({ state: 'attached' })
    await did('reg', 'set', 'yard/plan', 'north')
    await button('Change yard/plan').click()
    await page.getByRole('dialog').getByLabel('Value').fill('mine')
    await did('reg', 'set', 'yard/plan', 'theirs')
    await button('Save').click()
    await sees('Its value now: theirs')
    await button('Save').click()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    assert.equal(await did('reg', 'get', 'yard/plan'), 'mine\n')
  })

  it('has plain words for a search without a hit, a file that is no epoch, and a failed job', async () => {
    const { page } = looking
    await enter('Node')
    await page.getByLabel('Search all keys').fill('quokka')
    await sees('No key matches these words.')
    await enter('Chain')
    await page.locator('chain-room input[type=file]').setInputFiles(stage.path('notes/list.txt'))
    await sees('This file is not an exported epoch, or it is damaged or too new.')
    await writeTree(stage.path(), {
      'fail.js': `export default () => { console.error('x'); throw new Error('no luck') }`,
    })
    await stage.kairos('one', ['job', 'run', stage.path('fail.js')])
    await enter('Programs')
    await button(/^Show the output/).click()
    await page.getByRole('dialog').locator('p', { hasText: 'no luck' }).waitFor()
    await page.keyboard.press('Escape')
  })

  it('follows a glyph that another tab changes, and saves over that version when asked again', async () => {
    const { page } = looking
    await enter('Practice')
    await button('Write a glyph').click()
    await page.getByLabel('Name', { exact: true }).fill('Dawn')
    await page.getByLabel('Guidance, in Markdown').fill('The first words.')
    await page.getByLabel('Tone in Hz').fill('200000')
    await button('Save').click()
    await sees('“Tone in Hz” must be at most 100000.')
    await page.getByLabel('Tone in Hz').fill('')
    await button('Save').click()
    await page.locator('article').getByText('The first words.').waitFor()
    await button('Change this glyph').click()
    await page.getByLabel('Guidance, in Markdown').fill('The last words.')

    const other = await page.context().newPage()
    await other.goto(page.url())
    await other.getByRole('button', { name: 'Change this glyph' }).click()
    await other.getByLabel('Guidance, in Markdown').fill('The other words.')
    await other.getByRole('button', { name: 'Save', exact: true }).click()
    await other.getByRole('dialog').waitFor({ state: 'detached' })
    await other.close()

    await page.locator('article').getByText('The other words.').waitFor()
    await button('Save').click()
    await sees('Somebody has changed or removed this glyph meanwhile.')
    await button('Save').click()
    await page.locator('article').getByText('The last words.').waitFor()
    assert.equal((await did('glyph', 'ls')).match(/Dawn/g)?.length, 1)
  })

  it('adds the included glyphs beside another one, and removes a glyph', async () => {
    await button('Add the included glyphs').click()
    await sees('Glyphs added: 12.')
    await looking.confirm(button('Remove this glyph…'))
    await sees('Dawn is deleted.')
    await heading('Dawn').waitFor({ state: 'detached' })
    assert.doesNotMatch(await did('glyph', 'ls'), /Dawn/)
  })

  it('offers no other glyph than the chosen one, and no green headline, while the node is off', async () => {
    const { page } = looking
    await button('Begin').waitFor()
    await enter('Mesh')
    await heading(/^1 node/).waitFor()
    await enter('Practice')
    await button('Begin').waitFor()
    await did('stop')
    await page.locator('.glyphs button').last().click()
    await page.locator('practice-room').getByText('The node does not answer.').first().waitFor()
    assert.equal(await button('Begin').count(), 0)
    await enter('Mesh')
    await heading('The node does not answer').waitFor()
  })
})

describe('what the page says about other nodes', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  let two: { stop(): Promise<unknown> }
  before(async () => {
    await open()
    two = await join('two', 'full')
    await join('laptop', 'light')
    await eventually('both vote', async () => (await did('members')).match(/ voter +voter /g)?.length === 2)
  })
  after(close)

  it('does not tell a light node that the mesh has no signals', async () => {
    await did('signal', 'add', 'heat', '--push', '--level')
    await visit('laptop', 'coherence')
    await sees('This node may not see all signals of other nodes.')
    assert.equal(await heading('This mesh has no signals yet').count(), 0)
  })

  it('shows that the key of a removed node still opens a folder, as doctor does until it is unshared', async () => {
    const { page } = looking
    await writeTree(stage.path(), { 'papers/will.txt': 'all to the cat' })
    await stage.did('two', ['folder', 'add', stage.path('papers')])
    await stage.did('two', ['folder', 'share', 'papers', 'laptop'])
    await visit('one', 'mesh')
    await button('laptop').click()
    await button('Remove…').click()
    await sees('laptop permanently loses its membership.')
    assert.doesNotMatch(await did('journal', 'ls', '--kind', 'call'), /Removing a node/)
    await button('Remove laptop permanently').click()
    const advice = page.locator('carried-actions').getByText('Its key still opens the folder')
    await advice.waitFor()
    await enter('Node')
    await page.locator('node-room').getByText('still has the key of folder').waitFor()
    assert.ok(await advice.isVisible())
    await stage.did('two', ['folder', 'unshare', 'papers', /12D3\w+/.exec(await advice.innerText())![0]])
    const isTold = async () => (await stage.kairos('one', ['doctor'])).stdout.includes('still has the key')
    await eventually('doctor is content', async () => !(await isTold()))
  })

  it('tells the removed node so in plain words', async () => {
    await visit('laptop', 'mesh')
    await heading('This node was removed from the mesh').waitFor()
    assert.doesNotMatch(await looking.page.locator('mesh-room').innerText(), /E_CERT/)
  })

  it('says at once which voter to start, and lets a session wait for it', async () => {
    await did('glyph', 'add', '--included')
    await visit('one', 'practice')
    await writeTree(stage.path(), { 'rr.csv': Array.from({ length: 300 }, (_, at) => 800 + (at % 7)).join('\n') })
    await looking.page.getByLabel('Look at a recording').setInputFiles(stage.path('rr.csv'))
    await button('Keep it').waitFor()
    await two.stop()
    await button('Keep it').click()
    await sees('The node has the session')
    await enter('Mesh')
    await sees('Start two, or check the connection.')
    await heading(/something is wrong/).waitFor()
    await looking.page.locator('.alert').first().waitFor()
    await stage.run('two', env)
    await looking.page.locator('.alert').first().waitFor({ state: 'hidden' })
    await enter('Practice')
    await heading('Sessions on this node').waitFor()
  })
})
