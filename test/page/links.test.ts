import assert from 'node:assert/strict'
import { hash, randomBytes } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { chacha20poly1305 } from '@noble/ciphers/chacha.js'
import { chunkNonce } from '../../node/base/age/age-stream.ts'
import { askHttps, selfMadeHttps } from '../helpers/network/https.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

const FILM = randomBytes(21_000_000)
const HOSTILE = '<img src=x onerror=alert(1)>\u202Efdp.html'

describe('a link to one file, in a browser', () => {
  let stage: Stage
  let site: Awaited<ReturnType<typeof selfMadeHttps>>
  let owner: Looking
  let visitor: Looking
  const link = async (...args: string[]) => (await stage.did('one', ['folder', 'link', 'photos', ...args])).trim()
  const visit = (url: string) => visitor.page.goto('about:blank').then(() => visitor.page.goto(url))
  const says = (text: RegExp) => visitor.page.getByRole('alert').filter({ hasText: text }).waitFor()
  const press = (name: string) => visitor.page.getByRole('button', { name }).click()
  async function saved(button = 'Download') {
    const [download] = await Promise.all([visitor.page.waitForEvent('download'), press(button)])
    return { name: download.suggestedFilename(), hash: hash('sha256', await readFile(await download.path())) }
  }

  before(async () => {
    stage = await Stage.open()
    site = await selfMadeHttps(stage.path('tls'))
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one', site.env)
    await eventually('the cell answers', async () => (await stage.kairos('one', ['pin', 'ls'])).code === 0)
    await mkdir(stage.path('photos'))
    const files = { 'film.mp4': FILM, [HOSTILE]: '<script>document.title = "ran"</script>', 'empty.txt': '' }
    for (const [name, content] of Object.entries(files)) await writeFile(stage.path('photos', name), content)
    await stage.did('one', ['folder', 'add', stage.path('photos')])
    await stage.did('one', ['folder', 'status', 'photos', '--wait'])
    visitor = await Looking.at('about:blank')
    const debug = await visitor.page.context().newCDPSession(visitor.page)
    await debug.send('Security.setIgnoreCertificateErrors', { ignore: true })
  })
  after(async () => {
    await Promise.all([owner?.close(), visitor?.close()])
    await stage?.close()
  })

  it('is made on the page, saves the file without sending its key, and is revoked on the page', async () => {
    owner = await Looking.at(`${(await stage.did('one', ['ui', '--no-open'])).trim()}/content/folder/photos/film.mp4`)
    await owner.page.getByRole('button', { name: 'Send to somebody…' }).click()
    await owner.page.getByText('The folder has no links.').waitFor()
    await owner.inspect('link-form')
    await owner.page.getByRole('button', { name: 'Make the link' }).click()
    const url = await owner.page.locator('links-dialog code').innerText()
    const revoke = owner.page.getByRole('button', { name: 'Revoke the link to film.mp4' })
    await revoke.waitFor()
    await owner.page.keyboard.press('Escape')
    await owner.page.evaluate('new Promise(requestAnimationFrame)')
    await owner.page.getByText('it is shown only once').waitFor()
    await owner.inspect('link-made')

    const sent: Promise<string>[] = []
    visitor.page.on('request', (request) => sent.push(request.allHeaders().then((all) => JSON.stringify(all))))
    await visit(url)
    await visitor.page.getByText('21 MB').waitFor()
    await visitor.inspect('link-viewer')
    assert.deepEqual(await saved(), { name: 'film.mp4', hash: hash('sha256', FILM) })
    await visitor.inspect('link-saved')
    assert.ok(!(await Promise.all(sent)).join().includes(url.slice(-43)))
    visitor.page.removeAllListeners('request')

    await owner.confirm(revoke)
    await owner.page.getByText('The folder has no links.').waitFor()
    await visit(url)
    await says(/expired or was revoked. Ask the sender/)
    await visitor.inspect('link-revoked')
  })

  it('shows a name as text, only saves HTML, and saves an empty file', async () => {
    await visit(await link(HOSTILE))
    await visitor.page.getByText('<img src=x onerror=alert(1)>_fdp.html').waitFor()
    assert.match((await saved()).name, /_fdp\.html$/)
    assert.equal(await visitor.page.title(), 'A file for you')
    await visit(await link('empty.txt'))
    assert.deepEqual(await saved(), { name: 'empty.txt', hash: hash('sha256', '') })
  })

  it('says what to do about a link that is cut, changed or expired', async () => {
    const url = await link('film.mp4')
    for (const length of [url.length - 1, url.indexOf('#'), url.indexOf('#') - 9]) {
      await visit(url.slice(0, length))
      await says(/is incomplete. Copy all of it/)
    }
    await visit(`${url.split('#')[0]}#${'A'.repeat(43)}`)
    await says(/has been changed/)
    await visitor.page.goto(`${url}).`)
    await visitor.page.getByText('film.mp4').waitFor()
    const brief = await link('film.mp4', '--for', '1s')
    const manifest = `${new URL(brief).pathname}/manifest`
    await eventually('it has expired', async () => (await askHttps(site, manifest)).status === 410)
    await visit(brief)
    await says(/expired or was revoked/)
  })

  it('continues after a lost connection', async () => {
    const asked: string[] = []
    await visitor.page.route(/\/s\/\w+\/\d+$/, (route) => {
      asked.push(route.request().url().split('/').at(-1)!)
      return asked.at(-1) === '1' ? route.abort() : route.continue()
    })
    await visit(await link('film.mp4'))
    await press('Download')
    await says(/connection was lost/)
    await visitor.page.unrouteAll()
    visitor.page.on('request', (request) => asked.push(request.url().split('/').at(-1)!))
    assert.equal((await saved('Try again')).hash, hash('sha256', FILM))
    assert.equal(asked.filter((part) => part === '0').length, 1)
  })

  it('says that the browser is full, and continues when there is room', async () => {
    await visit(await link('film.mp4'))
    const debug = await visitor.page.context().newCDPSession(visitor.page)
    await debug.send('Storage.clearDataForOrigin', { origin: site.origin, storageTypes: 'all' })
    await debug.send('Storage.overrideQuotaForOrigin', { origin: site.origin, quotaSize: 1000 })
    await press('Download')
    await says(/has no room for the file/)
    await debug.send('Storage.overrideQuotaForOrigin', { origin: site.origin })
    assert.equal((await saved('Try again')).hash, hash('sha256', FILM))
  })

  it('has a viewer of at most 20 kB', async () => {
    const files = ['cut', 'older.js', 'viewer.js', 'viewer.css', 'icon.svg']
    const answers = await Promise.all(files.map((name) => askHttps(site, `/s/${name}`, { 'accept-encoding': 'gzip' })))
    assert.deepEqual(new Set(answers.map(({ status }) => status)), new Set([200]))
    assert.ok(Buffer.concat(answers.map(({ body }) => body)).length <= 20_000)
  })

  it('refuses a manifest or a piece that somebody with the key has replaced', async () => {
    const url = await link(HOSTILE)
    const cipher = (key: string) => chacha20poly1305(Buffer.from(key, 'base64url'), chunkNonce(0, true))
    const sealed = (await askHttps(site, `${new URL(url).pathname}/manifest`)).body
    const manifest = JSON.parse(Buffer.from(cipher(url.slice(-43)).decrypt(sealed)).toString())
    const [[key, , start]] = manifest.pieces
    const forged = (by: string, text: string, skip = 0) => ({
      body: Buffer.concat([Buffer.alloc(skip), cipher(by).encrypt(Buffer.from(text))]),
    })
    await visitor.page.route('**/0', (route) => route.fulfill(forged(key, 'forged', start)))
    await visit(url)
    await press('Download')
    await says(/something other than the file/)
    const renamed = JSON.stringify({ ...manifest, name: 'forged' })
    await visitor.page.route('**/manifest', (route) => route.fulfill(forged(url.slice(-43), renamed)))
    await visit(url)
    await says(/something other than the file/)
  })
})
