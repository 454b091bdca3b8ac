import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { Operators } from '../helpers/operators.ts'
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
    await folders.getByText('Copies and history').click()
    await folders.getByText('<b>link').waitFor()
    await folders.getByText('beta has an encrypted copy').waitFor({ timeout: 60_000 })
    await folders.getByText('Saved versions').waitFor()
    await looking.inspect('folders')
    await folders.getByRole('button', { name: 'Pause syncing' }).click()
    await folders.getByRole('button', { name: 'Resume syncing' }).waitFor()
  })
})
