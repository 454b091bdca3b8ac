import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'
import { Looking } from './browser.ts'

describe('the folders on the page', () => {
  let mesh: Operators
  let looking: Looking

  before(async () => {
    mesh = await Operators.open()
    const { stage } = mesh
    await mesh.found(['alpha', 'beta'])
    for (const name of ['alpha', 'beta']) await mesh.run(name, { KAIROS_SIGNAL_SOURCE: 'none' })
    await eventually('alpha has met beta', async () => /beta/.test(await stage.did('alpha', ['peers'])))
    await mkdir(stage.path('photos'))
    await writeFile(stage.path('photos', 'note.txt'), 'hello')
    await symlink('note.txt', stage.path('photos', '<b>link'))
    await stage.did('beta', ['host', 'allow', 'alpha', '--space', '10MiB'])
    await stage.did('alpha', ['folder', 'add', stage.path('photos'), '--with', 'beta'])
    looking = await Looking.at((await stage.did('alpha', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await mesh?.close()
  })

  it('show their skipped files, copies and versions, and can be paused', async () => {
    const { page } = looking
    const folders = page.locator('synced-folders')
    await page.getByRole('link', { name: 'Content', exact: true }).click()
    await folders.getByText('<b>link').waitFor()
    await folders.getByText('Copies and history').click()
    await folders.getByText('beta has an encrypted copy').waitFor({ timeout: 60_000 })
    await folders.getByText('Saved versions').waitFor()
    await looking.inspect('folders')
    await folders.getByRole('button', { name: 'Pause syncing' }).click()
    await folders.getByRole('button', { name: 'Resume syncing' }).click()
  })

  it('can be shared with another node, and accepted on its page', async () => {
    const { page } = looking
    const press = (name: string) => page.getByRole('button', { name }).click()
    await press('Share…')
    await page.getByLabel('A node of the mesh').selectOption({ label: 'beta (beta)' })
    await looking.inspect('folder-share')
    await press('Share the folder')
    await page.getByText('The folder is shared.').waitFor()
    await page.goto(`${(await mesh.stage.did('beta', ['ui', '--no-open'])).trim()}#/content`)
    await press('Accept a folder')
    await page.getByLabel('Where to keep it').fill(mesh.stage.path('copy'))
    await looking.inspect('folder-accept')
    await press('Accept the folder')
    await page.getByRole('link', { name: 'note.txt', exact: true }).click()
    await page.locator('content-view').getByText('hello').waitFor()
    await looking.inspect('folder-file')
  })

  it('put back a file that another device has deleted', async () => {
    const { page } = looking
    await rm(mesh.stage.path('photos', 'note.txt'))
    await eventually('the file is gone', async () => !existsSync(mesh.stage.path('copy', 'note.txt')))
    await page.getByRole('link', { name: 'Content', exact: true }).first().click()
    await page.getByText('Copies and history').click()
    await page.getByRole('button', { name: 'Put back note.txt' }).click()
    await eventually('the file is back', async () => existsSync(mesh.stage.path('photos', 'note.txt')))
  })

  it('restore a deleted file, and an earlier version beside the present one', async () => {
    const { page } = looking
    const press = (name: string | RegExp) => page.getByRole('button', { name }).last().click()
    const sync = async () => {
      for (const node of ['alpha', 'beta']) await mesh.stage.did(node, ['folder', 'status', 'photos', '--wait'])
    }
    await writeFile(mesh.stage.path('photos', 'lost.txt'), 'lost').then(sync)
    await writeFile(mesh.stage.path('photos', 'note.txt'), 'edited')
    await rm(mesh.stage.path('photos', 'lost.txt')).then(sync)
    await page.getByRole('link', { name: 'photos', exact: true }).first().click()
    await press('Deleted files')
    await page.getByText('deleted on alpha').first().waitFor()
    await looking.inspect('folder-deleted')
    await press(/^Restore lost\.txt/)
    await page.getByText('It is now at lost.txt.').waitFor()
    await press('Close')
    await page.getByRole('link', { name: 'note.txt', exact: true }).click()
    await press('Earlier versions')
    await page.getByText('changed on alpha').waitFor()
    await press(/^Restore note\.txt/)
    await page.getByText('It is now at note (restored).txt.').waitFor()
    await looking.inspect('folder-versions')
    assert.equal(await readFile(mesh.stage.path('copy', 'note (restored).txt'), 'utf8'), 'hello')
  })

  it('offer a writer only what it may do, and warn the owner before a role is taken away', async () => {
    const { page } = looking
    const button = (name: string) => page.getByRole('button', { name, exact: true })
    await page.keyboard.press('Escape')
    await page.goto(page.url().replace(/#.*/, '#/content/folder/photos'))
    await button('Members').click()
    await page.getByRole('row', { name: 'beta reads and changes' }).waitFor()
    for (const name of ['Share…', 'Links to files', 'Unshare with alpha']) assert.equal(await button(name).count(), 0)
    await page.goto(`${(await mesh.stage.did('alpha', ['ui', '--no-open'])).trim()}#/content`)
    await button('Share…').click()
    await page.getByLabel('A node of the mesh').selectOption({ label: 'beta (beta)' })
    await page.getByLabel('The machine may').selectOption('reader')
    await button('Change the role').click()
    await page.getByText('This takes away writing').waitFor()
    await page.locator('confirm-dialog button.danger').click()
    await page.getByRole('row', { name: 'beta only reads' }).waitFor()
    const reader = await Looking.at(
      `${(await mesh.stage.did('beta', ['ui', '--no-open'])).trim()}/content/folder/photos`,
    )
    try {
      await reader.page.getByRole('link', { name: 'note.txt', exact: true }).waitFor()
      await reader.page.getByLabel('Add files').waitFor({ state: 'detached' })
      assert.equal(await reader.page.getByRole('button', { name: /^(Delete |Share…)/ }).count(), 0)
    } finally {
      await reader.close()
    }
    await looking.confirm(button('Unshare with beta'))
    await page.getByText('The folder is no longer shared with beta.').waitFor()
    await page.keyboard.press('Escape')
    await looking.confirm(button('Remove…'))
    await page.getByText('photos is no longer synced.').waitFor()
    assert.ok(existsSync(mesh.stage.path('photos', 'note.txt')))
  })
})
