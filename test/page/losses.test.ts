import assert from 'node:assert/strict'
import { writeTree } from '../helpers/content/gateway.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('the page where something could be lost', () => {
  let stage: Stage
  let looking: Looking
  const did = (...args: string[]) => stage.did('one', args)
  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const button = (name: string) => looking.page.getByRole('button', { name, exact: true })
  const link = (name: string) => looking.page.getByRole('link', { name, exact: true }).last()
  const enter = (name: string) => looking.page.getByRole('navigation', { name: 'Rooms' }).getByText(name).click()
  async function refuseReload(): Promise<void> {
    const asked = looking.page.waitForEvent('dialog').then((dialog) => dialog.dismiss())
    await Promise.all([asked, looking.page.evaluate('void setTimeout(() => location.reload())')])
  }

  async function join(name: string) {
    const env = { KAIROS_API_PORT: '0' }
    const ticket = (await did('invite', '--role', 'full', '-q')).trim()
    await stage.did(name, ['join', ticket, '--name', name, '--listen', '/ip4/127.0.0.1/tcp/0'], { env })
    return stage.run(name, env)
  }

  before(async () => {
    stage = await Stage.open()
    await did('init', '--name', 'one', '--profile', 'test')
    await serve(stage, 'one', {
      KAIROS_GATEWAY_PORT: String(await freePort()),
      KAIROS_GATEWAY_URL: 'https://files.example.org',
    })
    await writeTree(stage.path(), {
      'notes/list.txt': 'milk',
      'input.txt': 'for a job',
      'poster.txt': 'for all',
      'rare.txt': 'the only copy',
      'answer.js': 'export default () => 42',
    })
    looking = await Looking.at((await did('ui', '--no-open')).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('asks before a reload while the recovery key is shown', async () => {
    await button('Add a folder').click()
    await looking.page.getByLabel('Directory', { exact: true }).fill(stage.path('notes'))
    await button('Add the folder').click()
    await sees(/^AGE-SECRET-KEY-1/)
    await refuseReload()
    await button('I have kept the key').click()
    await link('list.txt').waitFor()
  })

  it('cancels an upload', async () => {
    await enter('Content')
    await looking.page.getByRole('heading', { name: 'Pinned files' }).waitFor()
    await looking.page.route('**/api/v1/add?*', () => undefined, { times: 1 })
    await looking.page.getByLabel('Add files').setInputFiles(stage.path('rare.txt'))
    await button('Cancel').click()
    await sees('The upload was cancelled.')
    assert.doesNotMatch(await did('pin', 'ls'), /rare/)
  })

  it('copies the link of a public pin, and ends its publication', async () => {
    const { page } = looking
    const cid = (await did('add', '-Q', '--public', stage.path('poster.txt'))).trim()
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    await link('poster.txt').click()
    await button('Copy the public link').click()
    await sees('Copied')
    assert.match(
      await page.evaluate<string>('navigator.clipboard.readText()'),
      RegExp(`^https://files.example.org/.*${cid}`),
    )
    await enter('Content')
    await page.getByText('What leaves this cell').click()
    await looking.confirm(button('End the share'))
    await sees('The share has ended.')
    assert.doesNotMatch(await did('share', 'ls'), /public/)
    assert.equal(await did('cat', 'poster.txt'), 'for all')
  })

  it('unpins what only a job keeps, if the person insists', async () => {
    const cid = (await did('add', '-Q', stage.path('input.txt'))).trim()
    await did('job', 'run', stage.path('answer.js'), '--input', `text=${stage.path('input.txt')}`)
    await looking.confirm(button('Unpin input.txt'))
    await sees('input.txt stays pinned')
    const nameless = `${cid.slice(0, 8)}…${cid.slice(-6)}`
    await looking.page.getByRole('link', { name: /^Also show the pins that Kairos manages/ }).click()
    await looking.page.getByRole('button', { name: `copies of ${nameless}` }).click()
    await looking.confirm(button('Unpin it anyway…'))
    await sees(`${nameless} is unpinned.`)
  })

  it('cancels a job', async () => {
    await did('job', 'run', stage.path('answer.js'), '--detach', '--label', 'no=where')
    await enter('Programs')
    await looking.confirm(button('Cancel the job…'))
    await looking.page.getByRole('cell', { name: 'cancelled', exact: true }).first().waitFor()
  })

  it('refuses to remove a node that has the only copy of a pin', async () => {
    await join('three')
    const two = await join('two')
    const hasVoters = async () => (await did('members')).match(/ voter +voter /g)?.length === 3
    await eventually('all three vote', hasVoters)
    const cid = (await stage.did('two', ['add', '-Q', '--no-pin', stage.path('rare.txt')])).trim()
    await stage.did('two', ['pin', 'add', cid, '--replication', '1', '--allocations', 'two', '--wait'])
    await two.stop()
    await enter('Mesh')
    await button('two').click()
    await button('Drain').click()
    await sees('Its copies are moving')
    await button('Remove…').click()
    await sees('It was not removed.')
    await sees('cannot know whether it has')
    await looking.confirm(button('It is lost for good…'))
    await eventually('it is removed', async () => !(await did('members')).includes('two'))
  })

  it('asks before a reload while a session is not kept', async () => {
    await did('glyph', 'add', '--included')
    await enter('Practice')
    await button('Begin').click()
    await button('End').waitFor()
    await refuseReload()
  })
})
