import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('the page without its node', function () {
  // Each looks at what the one before has left.
  this.bail(true)
  let stage: Stage
  let looking: Looking
  let port: string

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    await stage.did('one', ['glyph', 'add', 'bootstrap/glyphs'])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
    port = new URL(looking.page.url()).port
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const isGone = (text: string | RegExp) => looking.page.getByText(text).first().waitFor({ state: 'hidden' })
  const enter = (room: string) => looking.page.getByRole('link', { name: room, exact: true }).click()
  const press = (name: string) => looking.page.getByRole('button', { name, exact: true }).first().click()

  it('opens, and shows how it was', async () => {
    const { page } = looking
    await sees('Verified here')
    await page.evaluate('navigator.serviceWorker.ready.then(() => undefined)')
    await enter('Practice')
    await page.getByRole('heading', { name: 'Box' }).waitFor()
    await stage.did('one', ['stop'])
    await page.reload()
    await sees(/^The node does not answer\. This is its state as of \d/)
    await page.getByRole('heading', { name: 'Box' }).waitFor()
    // A room that nobody has opened yet is there too.
    await enter('Node')
    await sees(/^The node does not answer/)
    await enter('Mesh')
    await page.getByRole('heading', { name: 'The node does not answer' }).waitFor()
    await looking.inspect('mesh-offline')
  })

  it('keeps a session and a file for the node, and refuses what could be wrong by then', async () => {
    const { page } = looking
    await press('Invite a machine')
    await press('Make a link')
    await sees(/cannot be queued/)
    await page.keyboard.press('Escape')
    await enter('Practice')
    const beats = Array.from({ length: 300 }, (_, k) => 800 + (k % 7)).join('\n')
    await page.getByLabel('Look at a recording').setInputFiles(fileOf('rr.csv', beats))
    await press('Keep it')
    await sees(/^Waiting to be sent: Box/)
    await enter('Content')
    await page.getByLabel('Add files').setInputFiles(fileOf('notes.txt', 'kept meanwhile'))
    await sees(/^Waiting to be sent: Box and notes\.txt/)
    await looking.inspect('content-offline')
  })

  it('sends them when the node is back, and tells of a newer page', async () => {
    const { page } = looking
    await page.reload()
    await sees(/^The node does not answer/)
    await page.evaluate(`document.querySelector('meta[name=build]').content = 'an older one'`)
    await serve(stage, 'one', { KAIROS_API_PORT: port })
    await page.getByRole('link', { name: 'notes.txt', exact: true }).waitFor()
    await isGone(/^Waiting to be sent/)
    await press('Open it')
    await isGone('A newer version of this page is available.')
    await enter('Practice')
    await sees('Sessions on this node')
  })

  it('keeps nothing when the browser is signed out', async () => {
    await stage.did('one', ['ui', '--revoke'])
    await sees('kairos ui')
    await stage.did('one', ['stop'])
    await looking.page.reload()
    await sees('This page reconnects when the node is back.')
  })
})

const fileOf = (name: string, text: string) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(text) })
