import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { writeTree } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('versions and the store, on the page', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  let stage: Stage
  let looking: Looking
  const did = (...args: string[]) => stage.did('one', args)
  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const button = (name: string) => looking.page.getByRole('button', { name, exact: true })
  const link = (name: string) => looking.page.getByRole('link', { name, exact: true })

  before(async () => {
    stage = await Stage.open()
    await did('init', '--name', 'one', '--profile', 'test')
    await serve(stage, 'one')
    const rounds = [
      { 'survey/trees.csv': 'oak', 'survey/old.txt': 'o'.repeat(50_000), 'survey/map': 'm'.repeat(80_000) },
      { 'survey/trees.csv': 'oak, ash' },
      { 'survey/birds.csv': 'wren' },
    ]
    for (const files of rounds) {
      await writeTree(stage.path(), files)
      await did('add', '-r', stage.path('survey'))
      await rm(stage.path('survey/old.txt'), { force: true })
    }
    await writeTree(stage.path(), { film: 'f'.repeat(300_000), 'job.js': 'export default () => 42' })
    await writeTree(stage.path('notes'), { 'kept.txt': 'k', 'tree/deep/leaf.txt': 'leaf', 'tree/.DS_Store': 'x' })
    await did('add', stage.path('film'))
    await did('folder', 'add', stage.path('notes'))
    looking = await Looking.at(`${(await did('ui', '--no-open')).trim()}/content`)
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('shows what each version takes, and what has changed between any two', async () => {
    const changes = looking.page.getByRole('list', { name: 'Changes of survey' }).getByRole('listitem')
    await button('3 versions of survey').click()
    await sees(/dropping it frees 50\.\d kB/)
    await sees(/^Together they take 13\d kB/)
    await button('What changed in Version 3').click()
    await changes.first().waitFor()
    assert.deepEqual(await changes.allInnerTexts(), ['Added: birds.csv 4 B'])
    await looking.page.getByLabel('Compared with').selectOption('Version 1')
    await sees('old.txt')
    const all = ['Added: birds.csv 4 B', 'Changed: trees.csv 3 B → 8 B', 'Removed: old.txt 50.0 kB']
    assert.deepEqual((await changes.allInnerTexts()).sort(), all)
    await looking.inspect('versions', ['phone', 'laptop'])
  })

  it('goes back to a version, and keeps the later ones', async () => {
    await looking.confirm(button('Go back to version 1…'))
    await sees('survey has the content of version 1 again.')
    await link('Version 4').waitFor()
    assert.deepEqual([await did('cat', 'survey/trees.csv'), await did('cat', 'survey~1/birds.csv')], ['oak', 'wren'])
    await button('4 versions of survey').click()
  })

  it('draws what fills the store, the largest first', async () => {
    await looking.page.getByText('What fills this node’s store').click()
    const usage = looking.page.locator('store-usage')
    await usage.getByRole('row', { name: /^film 300 kB/ }).waitFor()
    const names = await usage.getByRole('rowheader').allInnerTexts()
    assert.deepEqual(
      names.slice(0, 2).map((name) => name.trim()),
      ['film', 'survey'],
    )
    const [film, survey] = await Promise.all([0, 1].map((at) => usage.locator('rect').nth(at).boundingBox()))
    assert.equal(Math.round(film!.width / survey!.width), 2)
    await usage.scrollIntoViewIfNeeded()
    await looking.inspect('usage', ['phone', 'laptop'])
  })

  it('keeps the files of a job out of the owner’s list', async () => {
    await did('job', 'run', stage.path('job.js'))
    await link('film').waitFor()
    await sees(/^Also show the pins that Kairos manages/)
    assert.equal(await looking.page.getByRole('link', { name: /^job (input|result)$/ }).count(), 0)
    await looking.page.getByText(/^Also show the pins that Kairos manages/).click()
    await link('job result').first().waitFor()
  })

  it('says that a private folder ignores a file, and deletes a directory of it', async () => {
    await link('notes').click()
    await link('tree').waitFor()
    await looking.page.getByLabel('Add files').setInputFiles(stage.path('notes/tree/.DS_Store'))
    await looking.page.getByRole('region', { name: 'Upload of .DS_Store' }).getByText('Ignored').waitFor()
    await button('Delete tree').click()
    await sees('tree with all its files (4 B) is deleted on all devices.')
    await button('Delete').click()
    await sees('tree is deleted.')
    await link('tree').waitFor({ state: 'detached' })
    assert.deepEqual(
      ['tree', 'kept.txt'].map((name) => existsSync(stage.path('notes', name))),
      [false, true],
    )
  })
})
