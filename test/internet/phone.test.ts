import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { copyFile, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import type { Page } from 'playwright-core'
import { eventually } from '../helpers/processes.ts'
import { Looking } from '../page/browser.ts'
import { household, type Household } from './harness/household.ts'
import { Internet, type Host } from './harness/index.ts'
import { throttle } from './harness/paths.ts'

const SCRIPT = '<script>localStorage.setItem("ran", "yes")</script>'
const FILES = {
  'notes.txt': 'Buy bread.',
  'page.html': SCRIPT,
  'drawing.svg': `<svg xmlns="http://www.w3.org/2000/svg">${SCRIPT}</svg>`,
  'Holiday/film.bin': Buffer.concat([randomBytes(5_000_000), Buffer.alloc(9_000_000)]),
}

async function fill(directory: string): Promise<void> {
  await mkdir(join(directory, 'Holiday'))
  for (const [path, content] of Object.entries(FILES)) await writeFile(join(directory, path), content)
  await copyFile(join(import.meta.dirname, '../../docs/extras/palace.png'), join(directory, 'palace.png'))
}

describe('a phone behind a router', function () {
  this.bail(true)
  let [internet, home, phone, looking, page, code] = [] as unknown as [Internet, Household, Host, Looking, Page, string]
  const others: Looking[] = []

  const press = (name: string | RegExp, on = page) => on.getByRole('button', { name, exact: true }).click()
  const see = (text: string | RegExp, on = page) => on.getByText(text).first().waitFor()
  const open = (name: string) => page.locator('button.entry', { hasText: name }).click()
  const choose = (name: string, buffer: Buffer) =>
    page.locator('input[type=file]').setInputFiles({ name, buffer, mimeType: 'application/octet-stream' })
  const atHome = (path: string) =>
    eventually(`${path} is at home`, () => readFile(join(home.directory, path)).catch(() => undefined))
  const picture = async (name: string, of = looking) => {
    // The browser tells of each connection that fails.
    of.said.splice(0, Infinity, ...of.said.filter((line) => !line.includes('WebSocket connection')))
    await of.inspect(`phone-${name}`, ['phone'])
  }
  const nameOf = async (on: Page): Promise<string> => {
    await press('This phone', on)
    const name = await on.locator('dialog code').first().textContent()
    await press('Close', on)
    return name!
  }
  const otherPhone = async (name: string, url: string): Promise<Looking> => {
    others.push(await Looking.in(await home.browserOn(await internet.home(name)), url))
    return others.at(-1)!
  }

  before(async () => {
    internet = await Internet.open()
    home = await household(internet, fill)
    phone = await internet.home('phone')
  })
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') console.error(await page?.locator('body').innerText(), looking?.said)
  })
  after(async function () {
    for (const one of [looking, ...others]) await one?.close()
    await internet?.close({ keepFiles: this.test!.parent!.tests.some(({ state }) => state === 'failed') })
  })

  it('is invited with a QR code and a warning, joins, and lists the folder', async () => {
    const { stdout, stderr } = await home.desk.kairos(['invite', '--folder', 'photos', '--phone'])
    code = stdout.trim()
    expect(code).to.match(new RegExp(`^${home.origin}/#kairos1[a-z2-7]+$`))
    expect(stderr).to.include('█').and.include(`Whoever controls ${home.server.address}`)
    looking = await Looking.in(await home.browserOn(phone), code)
    page = looking.page
    await see('Your folder on this phone')
    await picture('door')
    await press('Join')
    await see('notes.txt')
    expect(page.url()).to.equal(`${home.origin}/`)
    await picture('files')
    expect(await home.desk.did(['folder', 'status', 'photos'])).not.to.include('upgrade phone-')
    await page.evaluate('navigator.serviceWorker.ready.then(() => true)')
    const debug = await page.context().newCDPSession(page)
    expect((await debug.send('Page.getInstallabilityErrors')).installabilityErrors).to.deep.equal([])
  })

  it('previews text and pictures, and shows HTML and SVG as text', async () => {
    for (const name of ['notes.txt', 'page.html', 'drawing.svg']) {
      await open(name)
      expect(await page.locator('dialog pre').textContent()).to.equal(FILES[name])
      await press('Close')
    }
    await open('palace.png')
    await eventually('the picture is drawn', () =>
      page.evaluate('document.querySelector("dialog img")?.naturalWidth > 0'),
    )
    await picture('preview')
    await press('Close')
    expect(await page.evaluate('localStorage.getItem("ran")')).to.equal(null)
  })

  it('downloads a file of several pieces, some of which are equal', async () => {
    await open('Holiday')
    await open('film.bin')
    const [download] = await Promise.all([page.waitForEvent('download'), press('Download')])
    expect(download.suggestedFilename()).to.equal('film.bin')
    expect((await readFile(await download.path())).equals(FILES['Holiday/film.bin'])).to.equal(true)
    await press('Close')
    await press('One level up')
  })

  it('does not call an upload saved that the folder ignores', async () => {
    const rules = join(home.directory, '.kairosignore')
    await writeFile(rules, '*.tmp\n')
    await see('.kairosignore')
    await choose('draft.tmp', Buffer.from('A draft.'))
    await see('The folder ignores this file, so none of your devices would get it.')
    await writeFile(rules, '')
    await home.desk.did(['folder', 'status', '--wait'])
    await press('Try again')
    expect(String(await atHome('draft.tmp'))).to.equal('A draft.')
    await press('Hide finished')
  })

  it('gives an upload another name instead of replacing a file, and does not store the same one twice', async () => {
    for (const _ of ['first', 'again']) {
      await choose('notes.txt', Buffer.from('Buy milk.'))
      await see('Saved at home as notes (2).txt')
      await press('Hide finished')
    }
    await choose('empty', Buffer.alloc(0))
    expect(await atHome('empty')).to.have.length(0)
    expect(String(await atHome('notes (2).txt'))).to.equal('Buy milk.')
    expect(String(await atHome('notes.txt'))).to.equal('Buy bread.')
    expect(await readdir(home.directory)).not.to.include('notes (3).txt')
    await press('Hide finished')
  })

  it('takes a file from the share sheet only after the person has chosen its place', async () => {
    const sheet = await page.context().newPage()
    await sheet.setContent(
      `<form method=post enctype=multipart/form-data action=${home.origin}/share><input type=file name=files><button>Share</button></form>`,
    )
    await sheet
      .locator('input')
      .setInputFiles({ name: 'shared.txt', buffer: Buffer.from('shared'), mimeType: 'text/plain' })
    await press('Share', sheet)
    await see('Choose a place for it', sheet)
    await see('Kairos is open in another window.')
    await sheet.close()
    await page.reload()
    await open('Holiday')
    await see('film.bin')
    await picture('shared')
    await press('Upload here')
    expect(String(await atHome('Holiday/shared.txt'))).to.equal('shared')
    await press('Hide finished')
    await press('One level up')
  })

  it('keeps a file offline, and follows its changes', async () => {
    await open('notes.txt')
    await press('Keep offline')
    await see('Delete offline copy')
    await press('Close')
    await writeFile(join(home.directory, 'notes.txt'), 'Buy bread and jam.')
    await press('Offline')
    await see('18 B')
    await press('Files')
  })

  it('goes offline during an upload, reloads, and finishes it under a new key when the connection returns', async () => {
    const other = await otherPhone('guest', await home.invite('--as', 'reader'))
    await press('Join', other.page)
    await see('notes.txt', other.page)
    expect(await other.page.locator('input[type=file]').count()).to.equal(0)
    const content = randomBytes(12_000_000)
    await throttle(phone, 10)
    await choose('walk.mp4', content)
    await eventually('a part has been sent', () =>
      page.evaluate('document.querySelector("progress[aria-label^=Sending]")?.value > 0.3'),
    )
    await phone.cable.lose(100)
    await picture('sending')
    await page.reload()
    await see('This phone cannot reach your node.')
    await see('Waiting for a connection')
    await picture('offline')
    await open('notes.txt')
    await see('Buy bread and jam.')
    await press('Close')
    expect(existsSync(join(home.directory, 'walk.mp4'))).to.equal(false)
    await home.desk.did(['folder', 'unshare', 'photos', await nameOf(other.page)])
    await phone.cable.lose(0)
    await see('Encrypting…')
    await see('Saved at home')
    expect((await atHome('walk.mp4')).equals(content)).to.equal(true)
    await picture('saved')
    await press('Hide finished')
    await see('This folder is no longer shared with this phone.', other.page)
  })

  it('continues an upload after a reload, without sending everything again', async () => {
    const sent = async () => Number(await phone.sh('cat /sys/class/net/eth0/statistics/tx_bytes'))
    const [content, before] = [randomBytes(12_000_000), await sent()]
    await throttle(phone, 10)
    await choose('long.mp4', content)
    await eventually('two thirds have been sent', async () => (await sent()) - before > 8_000_000)
    await page.reload()
    expect((await atHome('long.mp4')).equals(content)).to.equal(true)
    expect((await sent()) - before).to.be.below(19_000_000)
    await press('Hide finished')
  })

  it('says what to do about a code that is used, expired or cut off, and about a closed port', async () => {
    const { page: other } = await otherPhone('late', code)
    const tryCode = async (url: string, sentence: string) => {
      await other.goto(url)
      await press('Join', other)
      await see(sentence, other)
    }
    const [expired, fresh] = [await home.invite('--for', '1s'), await home.invite()]
    await tryCode(code, 'This code has been used already')
    await picture('used', others.at(-1))
    await tryCode(expired, 'This code has expired.')
    await tryCode(fresh.slice(0, -9), 'This address is incomplete')
    await home.server.sh(
      `nft 'add table inet shut; add chain inet shut input { type filter hook input priority 0; }; add rule inet shut input tcp dport 443 tcp flags syn reject with tcp reset'`,
    )
    await tryCode(fresh, `whether port 443 of ${home.server.address} is open`)
    await home.server.sh('nft delete table inet shut')
    await tryCode(fresh, 'notes.txt')
  })

  it('says that it is full, keeps the upload, and sends it when there is room', async () => {
    const debug = await page.context().newCDPSession(page)
    const { usage } = await debug.send('Storage.getUsageAndQuota', { origin: home.origin })
    await debug.send('Storage.overrideQuotaForOrigin', { origin: home.origin, quotaSize: usage + 4_500_000 })
    const content = randomBytes(3_000_000)
    await choose('large.bin', content)
    await see('This phone has no room for the file.')
    await picture('full')
    await debug.send('Storage.overrideQuotaForOrigin', { origin: home.origin })
    await press('Try again')
    expect((await atHome('large.bin')).equals(content)).to.equal(true)
  })

  it('gets nothing more after it has been removed', async () => {
    const name = await nameOf(page)
    await home.desk.did(['folder', 'unshare', 'photos', name])
    await see('This folder is no longer shared with this phone.')
    await writeFile(join(home.directory, 'notes.txt'), 'A secret for the others.')
    await see('24 B', others.at(-1)!.page)
    await home.desk.did(['member', 'rm', name, '--lost'])
    await page.reload()
    await see('This phone is no longer a member.')
    await picture('removed')
    await press('Offline')
    await open('notes.txt')
    expect(await page.locator('dialog pre').textContent()).to.equal('Buy bread and jam.')
    await press('Close')
  })

  it('erases its key and its files when it is disconnected', async () => {
    await press('This phone')
    await press('Disconnect this phone')
    await picture('settings')
    await press('Erase now')
    await see('paste its address here')
    const stored = `navigator.storage.getDirectory().then((root) => root.getDirectoryHandle('fetched')).then((files) => Array.fromAsync(files.keys()))`
    expect(await page.evaluate(stored)).to.deep.equal([])
  })
})
