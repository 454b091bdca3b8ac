import assert from 'node:assert/strict'
import type { NodeHere } from '../helpers/here.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { writeTree } from '../helpers/content/gateway.ts'
import { Looking, serve } from './browser.ts'

describe('files on the pages of a cell with a light node', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  let stage: Stage
  let two: NodeHere
  let looking: Looking

  async function join(name: string, role: string): Promise<NodeHere> {
    const ticket = (await stage.did('one', ['invite', '--role', role, '-q'])).trim()
    const env = { KAIROS_API_PORT: '0' }
    await stage.did(name, ['join', ticket, '--name', name, '--listen', '/ip4/127.0.0.1/tcp/0'], { env })
    return stage.run(name, env)
  }

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    two = await join('two', 'full')
    await join('laptop', 'light')
    await writeTree(stage.path(), {
      'desk.txt': 'desk',
      'a.txt': 'same',
      'b.txt': 'same',
      'tree/deep/leaf.txt': 'leaf',
    })
    await stage.did('one', ['add', stage.path('desk.txt')])
    await eventually('the laptop lists pins', async () => (await stage.kairos('laptop', ['pin', 'ls'])).code === 0)
    looking = await Looking.at('about:blank')
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  const visit = async (node: string) =>
    looking.page.goto(`${(await stage.did(node, ['ui', '--no-open'])).trim()}/content`)
  const sees = (text: string) => looking.page.getByText(text).first().waitFor()
  const link = (name: string) => looking.page.getByRole('link', { name, exact: true }).last()
  const button = (name: string) => looking.page.getByRole('button', { name, exact: true })

  it('let a light node change its own pins, and offer nothing for the others', async () => {
    const { page } = looking
    await visit('laptop')
    await link('Mesh').click()
    await button('Add a folder').waitFor()
    assert.equal(await button('Invite a machine').count(), 0)
    await link('Content').click()
    await page.getByLabel('Add files').setInputFiles([stage.path('a.txt'), stage.path('b.txt')])
    await link('b.txt').click()
    await looking.confirm(button('Unpin…'))
    await sees('b.txt is unpinned.')
    await link('a.txt').waitFor()
    await link('desk.txt').click()
    await button('Copies and settings').click()
    await sees('This node may change only the pins that it has made.')
    assert.equal(await button('Unpin…').count(), 0)
  })

  it('take a directory from the chooser, and say what was saved or why not', async () => {
    const { page } = looking
    await visit('one')
    await page.getByLabel('Upload a folder').setInputFiles(stage.path('tree'))
    await sees('Held by all')
    await looking.inspect('files-uploaded', ['phone', 'laptop'])
    await page.getByRole('button', { name: 'copies of tree' }).click()
    await page.getByLabel('Fewest copies').fill('9')
    await button('Save').click()
    await sees('“Fewest copies” is above “Most copies”')
    await page.getByLabel('Fewest copies').fill('1')
    await page.getByRole('textbox', { name: 'Name' }).fill('oak')
    await page.keyboard.press('Enter')
    await sees('Saved.')
    await looking.inspect('pin-settings', ['phone', 'laptop'])
    await page.keyboard.press('Escape')
    await link('oak').waitFor()
    assert.equal(await stage.did('one', ['cat', 'oak/deep/leaf.txt']), 'leaf')
  })

  it('are shown and taken without a quorum', async () => {
    const { page } = looking
    await two.stop()
    await eventually('the quorum is lost', async () => (await stage.kairos('one', ['pin', 'ls'])).code !== 0)
    await page.reload()
    await sees('This is what this node holds')
    await link('desk.txt').waitFor()
    await page.getByLabel('Add files').setInputFiles({ name: 'late', mimeType: 'text/plain', buffer: Buffer.from('x') })
    await sees('Only this node has it so far.')
    await link('late').waitFor()
    await looking.inspect('files-without-quorum', ['laptop'])
    assert.equal(await page.locator('main .problem').count(), 0)
    await link('desk.txt').click()
    await page.locator('content-view').getByText('desk').waitFor()
  })
})
