import { readFile } from 'node:fs/promises'
import { expect } from 'chai'
import { startNginx } from '../helpers/servers/nginx.ts'
import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

describe('the page behind nginx, under a path prefix', () => {
  let stage, nginx, looking
  after(async () => {
    await looking?.close()
    await nginx?.stop()
    await stage?.close()
  })

  it('signs in, follows events, takes a file, and opens without its node', async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one')
    const read = async (name) => (await readFile(stage.path('one', name), 'utf8')).trim()
    nginx = await startNginx(stage.path('nginx'), await read('api'))
    const url = await stage.did('one', ['--api', nginx.url, '--token', await read('api.token'), 'ui', '--no-open'])
    looking = await Looking.at(url.trim())
    const { page } = looking
    const sees = (text) => page.getByText(text).first().waitFor()
    const enter = (room) => page.getByRole('link', { name: room, exact: true }).click()
    await sees('Verified here')
    await enter('Content')
    const file = { name: 'dropped.txt', mimeType: 'text/plain', buffer: Buffer.from('dropped') }
    await page.locator('input[type=file]').first().setInputFiles(file)
    await sees('dropped.txt')
    await stage.did('one', ['add', '-', '--pin', '--name', 'elsewhere'], { input: 'from the command line' })
    await sees('elsewhere')
    expect(await stage.did('one', ['pin', 'ls'])).to.include('dropped.txt')
    expect(looking.said.filter((line) => !line.includes(nginx.url))).to.deep.equal([])

    expect(await page.evaluate('navigator.serviceWorker.ready.then(({ scope }) => scope)')).to.equal(`${nginx.url}/`)
    await stage.did('one', ['stop'])
    await page.reload()
    await sees(/^The node does not answer\. This is its state/)
  })
})
