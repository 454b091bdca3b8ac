import assert from 'node:assert/strict'
import { Operators } from '../helpers/chain/operators.ts'
import { writeTree } from '../helpers/content/gateway.ts'
import { eventually } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'

describe('three owners on the page', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  const env = { KAIROS_SIGNAL_SOURCE: 'none' }
  let mesh: Operators
  let looking: Looking
  const did = (node: string, ...args: string[]) => mesh.stage.did(node, args)
  const path = (name: string) => mesh.stage.path(name)
  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const button = (name: string | RegExp) => looking.page.getByRole('button', { name, exact: true })
  const link = (name: string) => looking.page.getByRole('link', { name, exact: true })
  const inDialog = (text: string | RegExp) => looking.page.getByRole('dialog').getByText(text).first().waitFor()
  async function visit(node: string, room: string): Promise<void> {
    await looking.page.goto('about:blank')
    await looking.page.goto(`${(await did(node, 'ui', '--no-open')).trim()}/${room}`)
  }

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 500)
    for (const name of ['alpha', 'beta']) await mesh.runApart(name, env, INSTALLED)
    await mesh.reach(1, ['alpha', 'beta'])
    await did('beta', 'host', 'allow', 'alpha', '--space', '10MiB')
    const files = { 'survey/trees.txt': 'a quokka', 'letter.txt': 'Dear beta', diary: 'd', 'photos/note': 'n' }
    await writeTree(mesh.stage.path(), { ...files, 'terms.md': 'Be kind.' })
    looking = await Looking.at('about:blank')
  })
  after(async () => {
    await looking?.close()
    await mesh?.close()
  })

  it('invite the third, and learn before their vote that the chain will need it', async () => {
    const { page } = looking
    await visit('alpha', 'chain')
    await button('Invite an owner').click()
    await page.getByLabel('Name of the new cell').fill('gamma')
    await looking.inspect('invite-owner-form', ['phone', 'laptop'])
    await button('Make a link').click()
    await inDialog('gamma gets 33 % of the voting power. The chain will need gamma')
    await inDialog('its admission needs the vote of beta')
    await looking.inspect('invite-owner', ['phone', 'laptop'])
    const ticket = (await page.locator('.ticket').innerText()).replace('kairos up ', '')
    await did('gamma', 'join', ticket, '--name', 'gamma', '--profile', 'test', '-q')
    await mesh.place('gamma')
    await mesh.run('gamma', env)

    await visit('beta', 'chain')
    await sees('gamma joins as an operator')
    await sees('The chain will need gamma')
    await looking.inspect('admission', ['laptop'])
    await button('Vote for it').click()
    await inDialog('The chain will need gamma')
    await page.locator('confirm-dialog button.danger').click()
    await page.getByRole('rowheader', { name: 'gamma' }).waitFor()
    const allow = ['host', 'allow', 'alpha', '--space', '10MiB']
    await eventually('gamma works', async () => (await mesh.stage.kairos('gamma', allow)).code === 0)
  })

  it('still see a motion that was voted down, and can tell it from a withdrawn one', async () => {
    const move = (by: string, name: string) =>
      did(by, 'validator', 'move', 'resolution', path('terms.md'), '--name', name)
    await move('alpha', 'terms')
    await looking.confirm(button('Vote against it'))
    await sees(/^\s*Voted down: resolution terms/)
    await move('beta', 'rules')
    await looking.confirm(button('Withdraw it'))
    await sees(/^\s*Withdrawn: resolution rules/)
    await looking.inspect('failed-motions', ['laptop'])
    assert.match(await did('beta', 'validator', 'motions', '--failed'), /withdrawn: resolution rules[^]*defeated: /)
    await link('Journal').click()
    await sees(/was voted down: resolution terms/)
    await sees(/was withdrawn: resolution rules/)
  })

  it('ask for copies of a data set, of a file and of a folder', async () => {
    await did('alpha', 'add', '-r', path('survey'), '--with', 'beta')
    await did('alpha', 'add', path('letter.txt'), '--share', 'beta')
    await did('alpha', 'add', path('diary'))
    await did('alpha', 'folder', 'add', path('photos'))
    await visit('alpha', 'content')
    await looking.page.getByRole('row', { name: /^letter.txt Shared with beta\./ }).waitFor()
    for (const [name, cell] of [
      ['survey', 'gamma'],
      ['diary', 'beta'],
    ]) {
      await button(RegExp(`copies of ${name}$`)).click()
      await looking.confirm(button(`Ask ${cell} to keep a copy…`))
      await inDialog(`${cell} has it`)
      await looking.inspect(`keeper-${name}`, ['laptop'])
      await looking.page.keyboard.press('Escape')
    }
    await button('3 of 3 copies of survey').waitFor()
    assert.equal(await did('gamma', 'cat', '@alpha/survey/trees.txt'), 'a quokka')
    await looking.page.getByText('Copies and history').click()
    await button('Ask gamma to keep an encrypted copy').click()
    await sees('gamma has an encrypted copy')
  })

  it('find what is shared with them by its name, and save a file under that name', async () => {
    const { page } = looking
    await did('alpha', 'folder', 'share', 'photos', (await mesh.stage.json<{ peerId: string }>('beta', ['id'])).peerId)
    await visit('beta', 'content')
    for (const name of ['survey Data set alpha', 'letter.txt Pin alpha', 'photos Sync it here… Private folder alpha'])
      await page.locator('received-shares').getByRole('row', { name }).waitFor()
    await page.locator('received-shares').scrollIntoViewIfNeeded()
    await looking.inspect('received', ['phone', 'laptop'])
    await link('survey').click()
    await link('trees.txt').waitFor()
    await link('Version 1').waitFor()
    await looking.inspect('received-data-set', ['laptop'])
    await page.goBack()
    await link('letter.txt').click()
    await sees('Dear beta')
    // The address without its last part has only the CID.
    await visit('beta', new URL(page.url()).hash.slice(2).split('?')[0]!)
    await page.getByRole('heading', { name: 'letter.txt' }).waitFor()
    const [saved] = await Promise.all([page.waitForEvent('download'), link('Download').click()])
    assert.equal(saved.suggestedFilename(), 'letter.txt')
    await visit('beta', 'content/all')
    await sees('Kept for: the tenant alpha.')
    assert.equal(await link('for alpha').count(), 0)
  })

  it('search a data set that they keep, but no other copy', async () => {
    await visit('beta', 'search?q=quokka')
    await link('trees.txt').click()
    await looking.page.locator('content-view').getByText('a quokka').waitFor()
    assert.doesNotMatch(await did('beta', 'search', '', '--kind', 'file', '--wait'), /for alpha/)
  })

  it('see which keeper lacks a new version, and end the share for that one', async () => {
    await mesh.end('gamma')
    await writeTree(mesh.stage.path(), { 'survey/trees.txt': 'a wombat' })
    await did('alpha', 'add', '-r', path('survey'), '--with', 'beta,gamma')
    await visit('alpha', 'mesh')
    await sees('Not confirmed by gamma')
    await link('Content').click()
    await button('2 of 3 copies of survey').click()
    await inDialog(/gamma (does not answer|has not confirmed its copy yet)/)
    await looking.inspect('keeper-off', ['laptop'])
    await looking.page.keyboard.press('Escape')
    await looking.page.getByText('What leaves this cell').click()
    const row = looking.page.locator('share-list').getByRole('row', { name: /^survey Data set/ })
    await row.getByText('Copies at: beta, gamma').waitFor()
    assert.equal(
      await looking.page
        .locator('share-list')
        .getByRole('row', { name: /^survey / })
        .count(),
      1,
    )
    await row.scrollIntoViewIfNeeded()
    await looking.inspect('share-of-two', ['phone', 'laptop'])
    await looking.confirm(row.getByRole('button', { name: 'End it for gamma' }))
    await row.getByText('Copies at: beta', { exact: true }).waitFor()
    await button('2 of 2 copies of survey').waitFor()
    await eventually('gamma has no version', async () => !/survey .*gamma/.test(await did('alpha', 'share', 'ls')))
    assert.equal(await did('beta', 'cat', '@alpha/survey/trees.txt', '--stale'), 'a wombat')
  })

  it('see the last known count at a keeper while the owner is off', async () => {
    await visit('beta', 'content')
    await button('2 of 2 copies of @alpha/survey').waitFor()
    await mesh.end('alpha')
    await button('2 of 2, last known copies of @alpha/survey').click()
    await inDialog(/alpha does not tell its count\. On .*, these had it: alpha, beta\./)
    await looking.page.keyboard.press('Escape')
    await sees('No answer came from alpha')
  })
})
