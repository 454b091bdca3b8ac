import { copyFile, mkdir, readFile } from 'node:fs/promises'
import { assert } from 'chai'
import { chromium, type Browser } from 'playwright-core'
import { findChromium, FLAGS } from '../browser/chromium.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { startAuthority, TERMS } from '../helpers/servers/authority.ts'

/** Takes from Chromium what Safari 16.4 lacks. */
const OLDER = `{ const base = Object.getPrototypeOf(Object.getPrototypeOf([].keys()))
  for (const name of Object.getOwnPropertyNames(base)) delete base[name]
  delete globalThis.Iterator, delete ReadableStream.prototype[Symbol.asyncIterator]
  delete Promise.withResolvers, delete Promise.try, delete Map.groupBy, delete Object.groupBy, delete AbortSignal.any
  delete URL.parse, delete URL.canParse, delete Set.prototype.difference, delete Set.prototype.union
  delete Uint8Array.fromHex, delete Uint8Array.prototype.toHex, delete Blob.prototype.bytes, delete Response.prototype.bytes
  for (const name of ['generateKey', 'importKey']) { const real = SubtleCrypto.prototype[name]
    SubtleCrypto.prototype[name] = async function (...given) {
      if (given.some((one) => /25519/.test(one?.name ?? one))) throw new Error('not supported')
      return real.apply(this, given) } } };`

describe('a household with an older phone', () => {
  let stage: Stage, authority, browser: Browser, phone, code: string
  async function visit(url: string, script = '') {
    const context = await browser.newContext({ ignoreHTTPSErrors: true, serviceWorkers: 'block', locale: 'en' })
    // A script that a route has changed no longer counts as local.
    await context.grantPermissions(['local-network-access']).catch(() => undefined)
    await context.addInitScript(OLDER + script)
    const body = OLDER + (await readFile('dist/phone/light.js', 'utf8'))
    await context.route('**/page/light.js', (route) => route.fulfill({ body, contentType: 'text/javascript' }))
    const page = await context.newPage()
    page.setDefaultTimeout(90_000)
    await page.goto(url)
    return page
  }
  const press = (page, name: string) => page.getByRole('button', { name, exact: true }).click()

  before(async () => {
    ;[stage, authority] = [await Stage.open(), await startAuthority()]
    await stage.did('a', ['init', '--name', 'a', '--profile', 'test'])
    await stage.did('a', ['config', 'set', 'https.host', '127.0.0.1'])
    await stage.run('a')
    await mkdir(stage.path('Photos'))
    for (const name of ['page.png', 'palace.png']) await copyFile(`docs/extras/${name}`, stage.path('Photos', name))
    await stage.did('a', ['folder', 'add', stage.path('Photos'), '--key-file', stage.path('photos.key')])
    browser = await chromium.launch({ executablePath: findChromium(), args: [...FLAGS, '--ignore-certificate-errors'] })
  })
  afterEach(async function () {
    if (this.currentTest.state === 'failed') console.error(await phone?.locator('body').innerText())
  })
  after(async () => {
    await browser?.close()
    await stage.close()
    authority.close()
  })

  it('sets HTTPS up on the page', async () => {
    const page = await visit((await stage.json('a', ['ui'])).url)
    await page.getByRole('link', { name: 'Node', exact: true }).click()
    await press(page, 'Set up HTTPS')
    await page.locator('dialog [name=name]').fill(`127.0.0.1:${await freePort()}`)
    await page.locator('dialog [name=directory]').fill(authority.directory)
    await press(page, 'Check')
    await page.getByRole('link', { name: TERMS }).waitFor()
    await press(page, 'Agree and set up')
    await page.getByText('Phones can now be invited.').waitFor()
    await page.close()
    code = (await stage.did('a', ['invite', '--folder', 'photos', '--phone'])).trim()
  })

  it('tells a browser that is too old, and leaves its code unused', async () => {
    const page = await visit(code, 'delete String.prototype.toWellFormed')
    await page.getByText('This browser is too old').waitFor()
    assert.equal(await page.getByRole('button').count(), 0)
    await page.close()
  })

  it('joins and uploads', async () => {
    phone = await visit(code)
    await press(phone, 'Join')
    await phone
      .locator('input[type=file]')
      .setInputFiles({ name: 'new.txt', mimeType: 'text/plain', buffer: Buffer.from('new') })
    await phone.getByText('Saved at home').waitFor()
    // The new entry moves the others, so a click that came earlier could open the wrong file.
    await phone.locator('button.entry', { hasText: 'new.txt' }).waitFor()
  })

  it('shows thumbnails, and goes to the next picture', async () => {
    const widths = `[...document.querySelectorAll('phone-thumbnail img')].map((one) => one.naturalWidth).join()`
    await eventually('both are drawn', async () => (await phone.evaluate(widths)) === '144,144')
    await phone.locator('button.entry', { hasText: 'page.png' }).click()
    await press(phone, 'Next picture')
    await phone.getByAltText('palace.png').waitFor()
    await phone.keyboard.press('ArrowLeft')
    await phone.getByAltText('page.png').waitFor()
  })
})
