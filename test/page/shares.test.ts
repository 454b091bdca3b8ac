import { assert } from 'chai'
import { Operators } from '../helpers/chain/operators.ts'
import { writeTree } from '../helpers/content/gateway.ts'
import { eventually } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'

describe('what leaves the cell, on the page', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  let mesh: Operators
  let looking: Looking
  const did = (...args: string[]) => mesh.stage.did('alpha', args)
  const button = (name: string) => looking.page.getByRole('button', { name })
  const visit = async (node: string) =>
    looking.page.goto(`${(await mesh.stage.did(node, ['ui', '--no-open'])).trim()}/content`)
  const rowOf = (name: string, kind: string) =>
    looking.page.locator('share-list').getByRole('row', { name: RegExp(`^${name} ${kind} `) })

  before(async () => {
    mesh = await Operators.open()
    const { stage } = mesh
    const env = { KAIROS_SIGNAL_SOURCE: 'none' }
    await mesh.found(['alpha', 'beta'])
    await mesh.runApart('alpha', env, INSTALLED)
    await mesh.run('beta', env)
    await eventually('alpha has met beta', async () => /beta/.test(await did('peers')))
    await stage.did('beta', ['host', 'allow', 'alpha', '--space', '10MiB'])
    await writeTree(stage.path(), { 'my diary': 'a', 'our site': 'b', 'photos/note': 'c', 'survey/trees': 'd' })
    await did('add', stage.path('my diary'))
    await did('add', stage.path('our site'))
    await did('pin', 'add', 'our site', '--public', '--with', 'beta')
    await did('add', '-r', stage.path('survey'), '--with', 'beta')
    await did('folder', 'add', stage.path('photos'), '--with', 'beta')
    await did('folder', 'share', 'photos', (await stage.json<{ peerId: string }>('beta', ['id'])).peerId)
    await did('space', 'create', 'crew', '--writers', 'alpha,beta')
    looking = await Looking.at('about:blank')
  })
  after(async () => {
    await looking?.close()
    await mesh?.close()
  })

  it('is among the files of the other owner, if it is a data set', async () => {
    await visit('beta')
    await looking.page.getByRole('link', { name: '@alpha/survey', exact: true }).waitFor()
  })

  it('has a pin once its dialog has shared it', async () => {
    const { page } = looking
    await visit('alpha')
    await page.getByText('What leaves this cell').click()
    await rowOf('our site', 'Public pin').waitFor()
    assert.equal(await rowOf('my diary', 'Pin').count(), 0)
    await button('copies of my diary').click()
    await looking.confirm(button('Share with beta…'))
    await page.getByText('Shared with: beta').waitFor()
    await page.keyboard.press('Escape')
    await rowOf('my diary', 'Pin').scrollIntoViewIfNeeded()
    await looking.inspect('shares', ['phone', 'laptop'])
  })

  it('ends a share while the end of another one is still under way', async () => {
    const held = Promise.withResolvers<void>()
    await looking.page.route('**/shares/rm', (route) => held.promise.then(() => route.continue()))
    await looking.confirm(rowOf('my diary', 'Pin').getByRole('button'))
    await looking.confirm(rowOf('our site', 'Public pin').getByRole('button'))
    await looking.page.locator('.carried').getByText('The share has ended.').waitFor()
    held.resolve()
    await rowOf('my diary', 'Pin').waitFor({ state: 'detached' })
    await rowOf('our site', 'Public pin').waitFor({ state: 'detached' })
  })

  it('ends every other kind of share', async () => {
    const rows = ['our site/Kept copy', 'survey/Data set', 'photos/Private folder', 'photos/Kept copy', 'crew/space']
    for (const [name, kind] of rows.map((row) => row.split('/'))) {
      await looking.confirm(rowOf(name, kind).getByRole('button'))
      await rowOf(name, kind).waitFor({ state: 'detached' })
    }
    assert.notMatch(await did('share', 'ls'), /beta|public/)
  })
})
