import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { expect } from 'chai'
import { SYSTEM_TRANSPORT } from '../../../../node/extras/files/ipfs/index.ts'
import { MAX_BROWSERS } from '../../../../node/extras/ops/channels/commands.ts'
import { callNode } from '../../../../node/mesh/calls/index.ts'
import { channels, setUpMemberPush } from '../../../../node/extras/ops/channels/index.ts'
import { writeCertificate } from '../../../helpers/network/https.ts'
import { freePort } from '../../../helpers/ports.ts'
import { eventually, LONGEST_START_MS, Stage } from '../../../helpers/processes.ts'
import { PUSH_HOST, startPushService, subscribeAt } from '../../../helpers/servers/push-service.ts'

/** The dialler is a mock that leads to loopback, so this address is never contacted. */
const PUBLIC = '100.128.0.1'
const FAST = { KAIROS_WATCH_FOR_S: '1' }
const refused = (call) =>
  call.then(
    () => expect.fail('the call succeeded'),
    (error) => error,
  )

// test/internet/push.test.ts uses the real dialler, the page and Firefox.
describe('notifications in browsers', function () {
  this.timeout(LONGEST_START_MS)
  const [trusted, transport] = [getCACertificates(), { ...SYSTEM_TRANSPORT }]
  const { signal } = new AbortController()
  const nodes = {}
  let stage: Stage
  let service, key, page, ann, bob
  const did = (line, node = 'home') => stage.did(node, line.split(' '))
  const names = async (node = 'home') => (await stage.json(node, ['channel', 'ls'])).channels.map(({ name }) => name)
  async function onPage(step, subscription?, node = 'home') {
    const token = readFileSync(stage.path(node, 'api.token'), 'utf8').trim()
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const body = JSON.stringify({ step, subscription })
    return (await fetch(`${running[node].node.api}/api/v1/channels/push`, { method: 'POST', headers, body })).json()
  }
  const asMember = (name, step, subscription?) =>
    callNode(nodes[name], nodes.home.network.libp2p.peerId, setUpMemberPush, { step, subscription }, { signal })
  const shows = (browser, words) =>
    eventually(`a notification says ${words}`, async () => browser.shown.find(({ text }) => text.includes(words)))
  const { isNeeded } = channels.onDemand
  const running = {}
  const run = async (name) => (running[name] = await stage.run(name, FAST))

  before(async () => {
    stage = await Stage.open()
    // The light nodes speak as a phone does, for which the test needs their networks.
    channels.onDemand.isNeeded = (node) => isNeeded((nodes[node.membership.self.name] = node))
    const files = await writeCertificate(stage.path('tls'), [PUSH_HOST])
    service = await startPushService(files)
    setDefaultCACertificates([files.ca])
    SYSTEM_TRANSPORT.resolve = async () => [PUBLIC]
    SYSTEM_TRANSPORT.dial = async () => {
      const socket = connect(service.port, '127.0.0.1')
      await once(socket, 'connect')
      return Object.defineProperty(socket, 'remoteAddress', { value: PUBLIC })
    }
    // The light nodes must find it again after its restart.
    await did(`init --name home --profile test --listen /ip4/127.0.0.1/tcp/${await freePort()}`)
    await run('home')
    for (const [name, right] of Object.entries({ ann: 'alert.read', bob: 'folder.sync' })) {
      await did(
        `join ${(await did(`invite -q --role light --allow ${right}`)).trim()} --name ${name} --profile test`,
        name,
      )
      await run(name)
    }
  })
  after(async () => {
    await stage.close()
    service.close()
    channels.onDemand.isNeeded = isNeeded
    setDefaultCACertificates(trusted)
    Object.assign(SYSTEM_TRANSPORT, transport)
  })

  it('gives the page and the members one key, and each a channel', async () => {
    const prepared = await Promise.all([asMember('ann', 'prepare'), asMember('bob', 'prepare')])
    key = (await onPage('prepare')).key
    expect(prepared.map((one) => one.key)).to.eql([key, key])
    ;[page, ann, bob] = [1, 2, 3].map(() => subscribeAt(service, key))
    expect(await onPage('subscribe', page.subscription)).to.eql({ key, channel: 'push.home', getsAlerts: true })
    expect(await asMember('ann', 'subscribe', ann.subscription)).to.eql({ key, channel: 'push.ann', getsAlerts: true })
    expect(await asMember('bob', 'subscribe', bob.subscription)).to.eql({ key, channel: 'push.bob', getsAlerts: false })
    expect(bob.shown[0].text).to.include('through push.bob')
    expect(await did('channel ls --json'))
      .to.include(PUSH_HOST)
      .and.not.include('/box/')
  })

  it('lets no member see or end the subscription of another', async () => {
    expect((await asMember('ann', 'show', page.subscription)).channel).to.equal(null)
    await onPage('unsubscribe', ann.subscription)
    expect(await names()).to.have.members(['push.home', 'push.ann', 'push.bob'])
  })

  it('sends alerts only to those who may read them, and a message only to its channel', async () => {
    const { url, token } = await stage.json('home', 'signal add heat --push --level --times utc'.split(' '))
    expect(await did('alerts')).to.include('Alerts go to push.ann, push.home.')
    const body = [3, 2, 1, 0].map((ago) => `t v=${ago} ${Math.floor(Date.now() / 1000) - ago}000000000`).join('\n')
    await fetch(url, { method: 'POST', body, headers: { authorization: `Token ${token}` } })
    await Promise.all([page, ann].map((browser) => shows(browser, 'heat: no readings arrive')))
    await stage.did('home', ['channel', 'send', 'push.bob', `dinner${'"\n'.repeat(1990)}`, '--title', '€'.repeat(200)])
    await shows(bob, 'dinner')
    expect(bob.shown).to.have.length(2)
    expect(JSON.stringify([page.shown, ann.shown])).not.to.include('dinner')
    expect((await stage.kairos('home', ['alert', 'to', 'push.bob'])).stderr).to.include('is a browser')
  })

  it('keeps its key and its subscriptions through a restart, also for a member that is away', async () => {
    await running.bob.stop()
    await running.home.stop()
    await run('home')
    await did('channel test push.bob')
    await shows(bob, 'a test of the channel push.bob')
    expect((await onPage('show', page.subscription)).key).to.equal(key)
  })

  it('stores no subscription that redirects, and limits the attempts of a member', async () => {
    const moved = Object.assign(subscribeAt(service, key), { status: 307 })
    const messages = []
    await eventually('ann is back', async () => asMember('ann', 'show', ann.subscription).catch(() => false))
    while (messages.length < 20 && !messages.at(-1)?.includes('too often'))
      messages.push((await refused(asMember('ann', 'subscribe', moved.subscription))).message)
    expect(messages[0]).to.include('redirects are not followed')
    expect(messages.at(-1)).to.include('too often')
    expect(service.paths).not.to.include('/elsewhere')
    expect((await asMember('ann', 'show', ann.subscription)).channel).to.equal('push.ann')
  })

  it('drops a subscription on 404 and 410, but not during an outage', async () => {
    for (const status of [503, 404, 410]) {
      const browser = subscribeAt(service, key)
      const { channel } = await onPage('subscribe', browser.subscription)
      // An alert that fires meanwhile must not end the subscription before the test message does.
      Object.assign(browser, { status, statusFor: 'a test of the channel' })
      expect((await stage.kairos('home', ['channel', 'test', channel])).stderr).to.include('did not get the test')
      expect((await names()).includes(channel), `${status}`).to.equal(status === 503)
    }
    await did('channel rm push.home.2')
  })

  it('gives a refused message up, sends the next one, and passes on the reason without the endpoint', async () => {
    Object.assign(page, { status: 403, statusFor: 'push.home' })
    await did('channel send push.home push.home')
    await did('channel send push.home next')
    await shows(page, 'next')
    expect((await stage.kairos('home', ['channel', 'test', 'push.home'])).stderr).to.include(
      '403: {"reason":"refused …","more_info":"https://help.example/errors"}',
    )
    page.status = 201
  })

  it('lets a light node keep a key and subscriptions of its own', async () => {
    const own = (await onPage('prepare', undefined, 'ann')).key
    const browser = subscribeAt(service, own)
    await onPage('subscribe', browser.subscription, 'ann')
    await running.ann.stop()
    await run('ann')
    await did('channel send push.ann local', 'ann')
    await shows(browser, 'local')
    expect(own).not.to.equal(key)
  })

  it('sends a removed member nothing more, and drops its subscription', async () => {
    await did('peer rm bob --lost')
    expect((await stage.kairos('home', ['channel', 'test', 'push.bob'])).stderr).to.match(
      /has ended|no channel|was removed/,
    )
    await eventually('the subscription is dropped', async () => !(await names()).includes('push.bob'))
    expect(bob.shown).to.have.length(3)
  })

  it('bounds the number of browsers, and signs those of the page out', async () => {
    const another = () => onPage('subscribe', subscribeAt(service, key).subscription)
    for (let count = (await names()).length; count < MAX_BROWSERS; count++) await another()
    expect((await another()).error.code).to.equal('E_CHANNEL_LIMIT')
    await did('ui --revoke')
    expect(await names()).to.eql(['push.ann'])
  })
})
