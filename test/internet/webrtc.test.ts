import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import type { Page } from 'playwright-core'
import { buildPage } from '../../bootstrap/build/page.js'
import { toWords } from '../helpers/advice.ts'
import { installWebRtc } from '../helpers/network/webrtc.ts'
import { eventually } from '../helpers/processes.ts'
import { chromiumOn } from './harness/browser.ts'
import { household } from './harness/household.ts'
import { found, hasQuorum, join, untilVoters, withInternet, type Host, type Internet } from './harness/index.ts'

const FILE = randomBytes(3 * 1_048_576)
const SERVER = {
  KAIROS_NETWORK_LISTEN: '/ip4/0.0.0.0/tcp/18789,/ip4/0.0.0.0/tcp/18790/ws',
  KAIROS_WEBRTC_STUN_PORT: '3478',
}
const PIPE = `const net = require('net'), [from, to] = JSON.parse(process.argv[1])
net.createServer((a) => require('stream').pipeline(a, net.connect(to), a, () => {})).listen(from, () => console.log())`

/** Opens the server's page on another host, as through `ssh -L`, and joins with the browser. */
async function joinedPage(server: Host, laptop: Host): Promise<Page> {
  const url = await server.did(['ui', '--no-open'])
  const [tcp, unix] = [{ host: '127.0.0.1', port: Number(new URL(url).port) }, { path: `${laptop.path}.socket` }]
  await once(server.spawn([process.execPath, '-e', PIPE, JSON.stringify([unix, tcp])]).stdout, 'data')
  await once(laptop.spawn([process.execPath, '-e', PIPE, JSON.stringify([tcp, unix])]).stdout, 'data')
  const page = await (await chromiumOn(laptop)).newPage()
  page.setDefaultTimeout(120_000)
  await page.goto(url)
  await page.getByRole('button', { name: 'Join with this browser' }).click()
  await page.locator('light-panel').getByText('is a light node').waitFor()
  return page
}

/** A server, a hidden node that alone has the file, and a browser. */
async function scene(internet: Internet, home: Host, laptop: Host, { hasLibrary = true } = {}) {
  const server = await internet.publicHost('server', { ipv6: false })
  await server.did(['init', '--name', 'server', '--profile', 'server'])
  await server.start({ env: SERVER })
  await home.did(['join', await server.did(['invite', '-q']), '--name', 'home'])
  if (hasLibrary) await installWebRtc(home.path)
  await home.start()
  await eventually('home has a relay', async () => (await home.api('id'))?.addresses.join().includes('p2p-circuit'))
  await writeFile(`${home.path}.file`, FILE)
  const cid = await home.did(['add', '--no-pin', '-Q', `${home.path}.file`])
  const page = await joinedPage(server, laptop)
  async function expectFile(): Promise<void> {
    await page.getByLabel('CID of a file').fill(cid)
    const fetch = page.getByRole('button', { name: 'Fetch', exact: true })
    const [saved] = await Promise.all([page.waitForEvent('download'), fetch.click()])
    expect(FILE.equals(await readFile(await saved.path())), 'the file arrives whole').to.equal(true)
  }
  return { server, page, expectFile }
}

const browserAt = async (host: Host) => (await host.api('peers'))?.peers.find(({ name }) => name.startsWith('browser-'))
const untilLink = (host: Host, kind: string) =>
  eventually(`the browser's link is ${kind}`, async () => (await browserAt(host))?.link === kind)

async function metric(host: Host, name: string): Promise<number> {
  const { stdout } = await host.curl('../../metrics')
  return Number(
    stdout
      .split('\n')
      .find((line) => line.startsWith(`kairos_webrtc_${name} `))
      ?.split(' ')[1] ?? 0,
  )
}

const finding = async (host: Host) =>
  JSON.parse((await host.kairos(['doctor', '--json'])).stdout).findings.find(({ check }) => check === 'webrtc')

describe('a browser and a hidden node', () => {
  before(buildPage)

  it('connect by WebRTC through two routers, again after a reload, and until the browser is removed', () =>
    withInternet(async (internet) => {
      const [home, laptop] = [await internet.home('home'), await internet.home('laptop')]
      const { server, page, expectFile } = await scene(internet, home, laptop)
      await untilLink(home, 'punched')
      await page.reload()
      await eventually('a second connection', async () => (await metric(home, 'offers_total{outcome="connected"}')) > 1)
      expect((await finding(home)).message).to.include('takes the offers of browsers')

      await server.cable.lose(100)
      await expectFile()
      expect(await metric(home, 'bytes_total{direction="sent"}')).to.be.above(FILE.length)
      expect((await home.api('status')).network.reachability).to.equal('hidden')
      await server.cable.lose(0)

      const { name } = await browserAt(home)
      await eventually('it is removed', async () => (await server.kairos(['peer', 'rm', name, '--lost'])).code === 0)
      await eventually('it is cut off', async () => (await metric(home, 'connections_entries')) === 0)
      await page.locator('light-panel').getByText('connected to 0 nodes').waitFor()
    }))

  it('connect over their LAN, although the browser hides its address there', () =>
    withInternet(async (internet) => {
      const router = await internet.router('random-port')
      const [home, laptop] = [await router.host('home'), await router.host('laptop')]
      const { expectFile } = await scene(internet, home, laptop)
      await untilLink(home, 'punched')
      await router.cable.lose(100)
      await expectFile()
      expect(await home.stop(), 'the exit code with an open connection').to.equal(0)
    }))

  it('use the relay behind routers that pick random ports', () =>
    withInternet(async (internet) => {
      const [home, laptop] = [await internet.home('home', 'random-port'), await internet.home('laptop', 'random-port')]
      const { expectFile } = await scene(internet, home, laptop)
      await untilLink(home, 'relayed')
      await eventually('WebRTC has failed', async () => (await metric(home, 'offers_total{outcome="failed"}')) > 0)
      await expectFile()
      expect(await metric(home, 'bytes_total{direction="sent"}')).to.equal(0)
    }))

  it('use the relay without the library, and `doctor` says how to add it', () =>
    withInternet(async (internet) => {
      const [home, laptop] = [await internet.home('home'), await internet.home('laptop')]
      const { expectFile } = await scene(internet, home, laptop, { hasLibrary: false })
      await untilLink(home, 'relayed')
      await expectFile()
      expect((await browserAt(home)).link).to.equal('relayed')
      expect((await finding(home)).message).to.match(/npm install --prefix .*engines .*node-datachannel@/)
    }))
})

describe('a hidden node without a member that answers STUN', () => {
  it('gets one by the action that doctor prints', () =>
    withInternet(async (internet) => {
      const [server, home] = [await internet.publicHost('server', { ipv6: false }), await internet.home('home')]
      await found(server)
      await home.did(['join', await server.did(['invite', '-q']), '--name', 'home'])
      await installWebRtc(home.path)
      await home.start()
      const [action] = await eventually('doctor misses STUN', async () => (await finding(home)).actions)
      expect(action).to.include({ on: 'fellow', needs: 'restart' })
      await server.did(toWords(action))
      await server.stop()
      await server.start()
      await eventually('the finding ends', async () => (await finding(home)).remedy === undefined)
      expect((await home.api('status')).network.reachability).to.equal('hidden')
    }))
})

describe('a phone and a hidden node', () => {
  it('move files in both directions by WebRTC while the server is down, until the phone is removed', () =>
    withInternet(async (internet) => {
      const home = await household(internet, (directory) => writeFile(`${directory}/film.bin`, FILE), {
        hasWebRtc: true,
      })
      const { server, desk } = home
      // The phone asks the server first. A third voter lets the cell go on without it.
      await join(await desk.router.host('shelf'), server)
      await untilVoters(desk, 3)
      const page = await (await home.browserOn(await internet.home('phone'))).newPage()
      page.setDefaultTimeout(120_000)
      const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
      await page.goto(await home.invite())
      await press('Join')
      await page.locator('button.entry', { hasText: 'film.bin' }).click()
      await eventually('the phone is connected', async () => (await metric(desk, 'connections_entries')) === 1)
      await server.stop()
      await eventually('the desk has a quorum', () => hasQuorum(desk))

      const [saved] = await Promise.all([page.waitForEvent('download'), press('Download')])
      expect(FILE.equals(await readFile(await saved.path())), 'the file arrives whole').to.equal(true)
      await press('Close')
      const buffer = randomBytes(FILE.length)
      await page.locator('input[type=file]').setInputFiles({ name: 'walk.bin', buffer, mimeType: 'video/mp4' })
      const atHome = () => readFile(`${home.directory}/walk.bin`).catch(() => undefined)
      expect(buffer.equals(await eventually('the upload is at home', atHome))).to.equal(true)
      for (const direction of ['sent', 'received'])
        expect(await metric(desk, `bytes_total{direction="${direction}"}`), direction).to.be.above(FILE.length)

      const { name, link } = (await desk.api('peers')).peers.find(({ role }) => role === 'light')
      expect(link).to.equal('punched')
      await desk.did(['peer', 'rm', name, '--lost'])
      await eventually('it is cut off', async () => (await metric(desk, 'connections_entries')) === 0)
    }))
})
