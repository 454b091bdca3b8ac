import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect } from 'chai'
import { buildPage } from '../../bootstrap/build/page.js'
import { selfMadeHttps, writeCertificate } from '../helpers/network/https.ts'
import { eventually } from '../helpers/processes.ts'
import { PUSH_HOST } from '../helpers/servers/push-service.ts'
import { Internet, type Host } from './harness/index.ts'

const FIREFOX = fileURLToPath(new URL('./harness/firefox-with-push.ts', import.meta.url))
const PICTURES = fileURLToPath(new URL('../../.kairos/page/', import.meta.url))
/** What Firefox reports to its push service about a message. */
const [DELIVERED, NOT_DECRYPTED] = [100, 101]
const SHOWN = `navigator.serviceWorker.ready.then((worker) => worker.getNotifications())
  .then((all) => all.map(({ title, body }) => title + ': ' + body).join())`

describe('notifications in Firefox', () => {
  let internet: Internet
  let home: Host
  let child
  async function firefox(command: string, argument?: unknown) {
    child.send([command, argument])
    return (await once(child, 'message'))[0].value
  }
  async function until(expression: string, words: string): Promise<void> {
    let shown
    const isShown = async () => (shown = await firefox('evaluate', expression))?.includes(words)
    await eventually(`Firefox shows "${words}"`, isShown).catch((error) => {
      throw new Error(`${error.message}, but it shows ${JSON.stringify(shown)}`)
    })
  }
  const says = (words: string) => until(`document.querySelector('push-switch')?.textContent`, words)
  async function click(label = 'Turn notifications'): Promise<void> {
    const button = `[...document.querySelectorAll('button:enabled')].find((one) => (one.ariaLabel ?? one.textContent).includes('${label}'))`
    // One evaluation finds and clicks the button, because the page may draw it anew between two.
    await until(`((found) => [found?.outerHTML, found?.click()][0])(${button})`, label)
  }
  /** `ip netns exec` shows this file in place of /etc/hosts. */
  const resolveTo = (address: string) =>
    writeFile(`/etc/netns/${home.id}/hosts`, `127.0.0.1 localhost\n${address} ${PUSH_HOST}\n`)

  before(async () => {
    if (spawnSync('firefox-esr', ['--version']).status !== 0)
      throw new Error('This test needs Firefox (apt-get install firefox-esr).')
    await buildPage()
    internet = await Internet.open()
    home = await internet.publicHost('home')
    await mkdir(`/etc/netns/${home.id}`, { recursive: true })
    await resolveTo('127.0.0.1')
    const { certFile, keyFile, caFile } = await writeCertificate(join(internet.directory, 'tls'), [PUSH_HOST])
    await home.did(['init', '--name', 'home', '--profile', 'test'])
    const site = await selfMadeHttps(join(internet.directory, 'site'), home.address, 8443)
    await home.start({ env: { ...site.env, NODE_EXTRA_CA_CERTS: caFile } })
    const line = [process.execPath, FIREFOX, certFile, keyFile, join(internet.directory, 'firefox')]
    child = spawn('ip', ['netns', 'exec', home.id, ...line], { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
    await once(child, 'message')
    await firefox('open', `${await home.did(['ui', '--no-open'])}/node`)
  })
  after(async () => {
    if (home !== undefined) await rm(`/etc/netns/${home.id}`, { recursive: true, force: true })
    await internet?.close()
  })

  it('refuses a push service whose name leads to the node’s own machine', async () => {
    await click()
    await says('resolves to an address that is not public')
    expect(await firefox('acks')).to.eql([])
  })

  it('turns them on with one click, and shows what the node sends', async () => {
    await resolveTo(home.address)
    await click()
    await says('Notifications are on')
    await until(SHOWN, 'now gets notifications through push.home')
    await home.did(['channel', 'send', 'push.home', 'Die Tür ist <b>offen</b>.', '--title', 'Haus'])
    await until(SHOWN, 'Haus: Die Tür ist <b>offen</b>.')
    await firefox('evaluate', `document.querySelector('push-switch').scrollIntoView({ block: 'center' })`)
    await mkdir(PICTURES, { recursive: true })
    await writeFile(join(PICTURES, 'push-firefox.png'), await firefox('picture'), 'base64')
  })

  it('shows a practice reminder while the page is closed', async () => {
    const page = await firefox('evaluate', 'location.href')
    await firefox('open', 'about:blank')
    await home.did(['glyph', 'add', '--included'])
    const at = new Date(Date.now() + 70_000).toISOString().slice(11, 16)
    await home.did(['practice', 'remind', 'resonance', '--at', at, '--zone', 'UTC', '--channel', 'push.home'])
    await eventually('Firefox has three messages', async () => (await firefox('acks')).length >= 3, 180_000)
    await firefox('open', page)
    await until(SHOWN, 'esonance')
    await says('Notifications are on')
  })

  it('shows nothing that the push service has altered', async () => {
    await firefox('alter', true)
    await home.did(['channel', 'test', 'push.home'])
    await eventually('Firefox refuses the message', async () => (await firefox('acks')).includes(NOT_DECRYPTED))
    expect((await firefox('acks')).slice(0, 3)).to.eql([DELIVERED, DELIVERED, DELIVERED])
    expect(await firefox('evaluate', SHOWN)).not.to.include('a test of')
  })

  it('turns them off', async () => {
    await click()
    await says('Notifications are off')
    await eventually('the channel is gone', async () => (await home.api('channels')).channels.length === 0)
  })

  it('turns them on for a phone, until the phone is removed', async () => {
    await firefox('alter', false)
    await resolveTo(home.address)
    await mkdir(join(internet.directory, 'photos'))
    await home.did(['folder', 'add', join(internet.directory, 'photos')])
    await firefox('open', await home.did(['invite', '-q', '--folder', 'photos', '--phone', '--allow', 'alert.read']))
    await click('Join')
    await click('This phone')
    await click()
    await says('So do alerts.')
    const [{ name }] = (await home.api('channels')).channels
    await home.did(['channel', 'send', name, 'Dinner is ready.'])
    await until(SHOWN, 'Dinner is ready.')
    await writeFile(join(PICTURES, 'push-firefox-phone.png'), await firefox('picture'), 'base64')
    await home.did([
      'peer',
      'rm',
      await firefox('evaluate', `document.querySelector('dialog code').textContent`),
      '--lost',
    ])
    await eventually('the channel is gone', async () => (await home.api('channels')).channels.length === 0)
  })
})
