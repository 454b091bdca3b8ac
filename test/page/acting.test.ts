import { assert } from 'chai'
import type { NodeHere } from '../helpers/here.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

const STICKING_OUT = `[...document.querySelectorAll('body :not(.scrolls *)')]
  .filter((one) => one.getBoundingClientRect().right > innerWidth).slice(0, 5).map((one) => one.cloneNode().outerHTML)`

describe('the page: acting, confirming and staying current', () => {
  let stage: Stage
  let two: NodeHere
  let looking: Looking
  const signInLink = async () => (await stage.did('one', ['ui', '--no-open'])).trim()
  const button = (name: string) => looking.page.getByRole('button', { name, exact: true })
  const enter = (room: string) => looking.page.getByRole('link', { name: room, exact: true }).click()
  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const calls = () => stage.did('one', ['journal', 'ls', '--kind', 'call', '--json'])

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    const ticket = (await stage.did('one', ['invite', '--role', 'full', '-q'])).trim()
    const env = { KAIROS_API_PORT: '0' }
    await stage.did('two', ['join', ticket, '--name', 'two', '--listen', '/ip4/127.0.0.1/tcp/0'], { env })
    two = await stage.run('two', env)
    await eventually(
      'both vote',
      async () => (await stage.did('one', ['members'])).match(/ voter +voter /g)?.length === 2,
    )
    looking = await Looking.at(new URL('/', await signInLink()).href)
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('signs in by a link that is pasted into the open tab', async () => {
    await sees('kairos ui')
    await looking.page.goto(await signInLink())
    await sees(/^2 nodes of 1 operator/)
  })

  it('confirms neither by a double click nor by a repeated Enter', async () => {
    const { page } = looking
    await button('two').click()
    await button('Remove…').dblclick()
    await sees('two permanently loses its vote')
    await button('Remove two permanently').click({ trial: true })
    await looking.check('phone', 'dark')
    await page.setViewportSize({ width: 1280, height: 800 })
    await button('Cancel').click()
    await button('Remove…').press('Enter')
    await button('Cancel').waitFor()
    await page.keyboard.press('Enter')
    await page.locator('confirm-dialog').waitFor({ state: 'detached' })
    assert.notInclude(await calls(), 'peers/rm')
  })

  it('keeps a label that was refused, names the field, and closes the dialog on Back', async () => {
    const { page } = looking
    const key = page.getByLabel('Name of the label')
    await key.fill('k'.repeat(300))
    await page.getByLabel('Its value').fill('3')
    await page.keyboard.press('Enter')
    assert.match(await page.getByRole('alert').innerText(), /^“Name of the label”[^]*(?<!Parameters.*)$/)
    assert.lengthOf(await key.inputValue(), 300)
    await key.fill('rack')
    await page.keyboard.press('Enter')
    await sees('rack: 3')
    await page.keyboard.press('Escape')
    await enter('Chain')
    await page.locator('chain-room th button').first().click()
    await page.getByRole('dialog').getByText('Verified here.').waitFor()
    const [saved] = await Promise.all([page.waitForEvent('download'), button('Save with its proof').click()])
    assert.match(saved.suggestedFilename(), /^epoch-\d+\.kairos$/)
    await page.goBack()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
  })

  it('shows in another room that an action runs, and why it has failed', async () => {
    const { page } = looking
    const held = Promise.withResolvers<void>()
    const json = { error: { code: 'E_INTERNAL', message: 'the disk is full', hint: 'free some room; or give --force' } }
    await page.route('**/members/drain', (route) => held.promise.then(() => route.fulfill({ status: 500, json })))
    await button('two').click()
    await button('Drain').click()
    await page.locator('button[aria-busy]').waitFor()
    await page.keyboard.press('Escape')
    await enter('Node')
    await sees('Under way…')
    held.resolve()
    assert.match(await page.getByRole('alert').innerText(), /^The disk is full\.\s+Free some room\.$/)
    await button('Dismiss').click()
    await page.unrouteAll()
  })

  it('does not claim that a change was refused if its answer was lost', async () => {
    await looking.page.route('**/page/revoke', (route) => route.abort(), { times: 1 })
    await looking.confirm(button('Sign out all browsers'))
    await sees('it may or may not have made this change')
  })

  it('shows the level of the log and a setting that waits, and records no looking', async () => {
    const { page } = looking
    await page.getByLabel('Write from').selectOption('warn')
    await sees('from the level warn on')
    await stage.did('one', ['config', 'set', 'watch.for_s', '77'])
    await page.reload()
    await sees('It becomes 77 at the next start.')
    await page.waitForFunction(`[...document.querySelectorAll('node-room select')].at(-1).value === 'warn'`)
    assert.notInclude(await calls(), '"/api/v1/log"')
  })

  it('asks before a secret that is shown once is left', async () => {
    const { page } = looking
    await button('Create a token').click()
    await page.getByLabel('Name of the program').fill('shop')
    await page.getByLabel('Rights, one on each line').fill('pin.read')
    await button('Issue the token').click()
    await sees('The token is shown only once.')
    await page.keyboard.press('Escape')
    await page.evaluate('new Promise(requestAnimationFrame)')
    await sees('The token is shown only once.')
    const asked = page.waitForEvent('dialog')
    await page.evaluate('void setTimeout(() => location.reload())')
    await (await asked).dismiss()
    await button('Close').click()
  })

  it('says in words what was done, and skips no entry of the same millisecond', async () => {
    const { page } = looking
    await enter('Journal')
    await page.getByLabel('Changes by users').check()
    await sees('Setting the label rack of two to 3, by page.')
    const time = new Date().toISOString()
    const all = Array.from({ length: 120 }, (_, index) => ({ index, time, kind: 'event', type: 'policy', data: {} }))
    await page.route('**/api/v1/journal?*', (route) => {
      const rows = all.slice(-Number(new URL(route.request().url()).searchParams.get('limit')))
      return route.fulfill({ body: rows.map((row) => JSON.stringify(row)).join('\n') })
    })
    await page.getByLabel('Events').check()
    for (const newest of [119, 69, 19]) {
      await page.locator(`.log li:first-child [aria-label$=", entry ${newest}"]`).waitFor()
      if (newest > 19) await button('Older').click()
    }
    await page.unrouteAll()
  })

  it('keeps the menu apart and within a phone’s width with large text', async () => {
    const { page } = looking
    await page.evaluate(`document.documentElement.style.fontSize = '200%'`)
    await page.setViewportSize({ width: 390, height: 844 })
    const wide = []
    for (const room of ['Mesh', 'Chain', 'Journal', 'Practice', 'Node', 'Palace']) {
      await enter(room)
      await page.locator(`${room.toLowerCase()}-room :is(td, li, .empty, .palace)`).first().waitFor()
      if (await page.evaluate<boolean>('document.documentElement.scrollWidth > innerWidth'))
        wide.push(room, ...(await page.evaluate<string[]>(STICKING_OUT)))
    }
    await page.evaluate(`document.documentElement.style.fontSize = ''`)
    await page.setViewportSize({ width: 1280, height: 800 })
    assert.deepEqual(wide, [])
  })

  it('shows what the node holds without a quorum, and ends the notice when it is back', async () => {
    const { page } = looking
    await stage.did('one', ['glyph', 'add', '--included'])
    await enter('Mesh')
    await two.stop()
    await page.getByRole('row', { name: /^two .*not connected/ }).waitFor()
    await sees(/^Too few nodes of the cell have answered since/)
    await page.getByText('Ask the nodes').click()
    await button('Ask now').click()
    await sees('Rows: 1.')
    await enter('Practice')
    await page.reload()
    await sees('Breathe in')
    await sees(/^Too few nodes of the cell have answered since/)
    await enter('Chain')
    await page.locator('chain-room th button').first().click()
    await page.getByRole('dialog').getByText('Verified here.').waitFor()
    await page.keyboard.press('Escape')
    await enter('Palace')
    await page.locator('.palace').waitFor()
    assert.deepEqual(await page.getByRole('alert').allInnerTexts(), [])
    two = await stage.run('two', { KAIROS_API_PORT: '0' })
    await page.getByText(/^Too few nodes/).waitFor({ state: 'hidden' })
  })

  it('says that a new cell waits for its admission, and not for its nodes', async () => {
    const error = { code: 'E_NO_QUORUM', message: 'not yet', details: { kind: 'not-admitted' } }
    await looking.page.route('**/api/v1/members', (route) => route.fulfill({ status: 503, json: { error } }))
    await enter('Mesh')
    await sees('This cell starts when the operators have admitted it.')
    await looking.page.unrouteAll()
    await looking.page.getByText('This cell starts').waitFor({ state: 'hidden' })
  })

  it('says when draining has ended, removes the node, and remembers its name', async () => {
    await enter('Mesh')
    await button('two').click()
    await button('Drain').click()
    await sees('Draining has ended.')
    await looking.confirm(button('Remove…'))
    await sees('two is no longer in the mesh.')
    await enter('Journal')
    await looking.page.getByLabel('Changes by users').check()
    await sees('Removing a node (two), by page.')
  })

  it('says that nobody was signed out while the node is off', async () => {
    await stage.did('one', ['stop'])
    await looking.confirm(button('Sign out all browsers'))
    await looking.page.locator('footer').getByText('The node does not answer').waitFor()
  })
})
