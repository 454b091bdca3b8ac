import { randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { mock } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { expect } from 'chai'
import { PeerConnection, type DataChannel } from 'node-datachannel'
import { createMetrics } from '../../../../node/base/telemetry/metrics.ts'
import { delaySending, partsOf } from '../../../../node/mesh/network/patches/connection-parts.ts'
import { componentsOf } from '../../../../node/mesh/network/patches/libp2p.ts'
import type { Network } from '../../../../node/mesh/network/types.ts'
import { Answerer } from '../../../../node/extras/mesh/webrtc/answerer.ts'
import { ChannelConnection, LOW_WATER_BYTES } from '../../../../node/extras/mesh/webrtc/channel-connection.ts'
import { loadLibrary, type Library } from '../../../../node/extras/mesh/webrtc/library.ts'
import { BLOCKS_PROTOCOL } from '../../../../protocols/blocks/constants.ts'
import { sendCall } from '../../../../protocols/calls/client.ts'
import { CALLS_PROTOCOL, receiveCall } from '../../../../protocols/calls/index.ts'
import { serve } from '../../../../protocols/shared/serve.ts'
import { CHANNEL, descriptionOf, sdpOf, sendOffer, type Candidate } from '../../../../protocols/webrtc/index.ts'
import { addressOf, patience, TestMesh, until } from '../../mesh/network/mesh.ts'

const ON_LOOPBACK = {
  PeerConnection: function (name, config) {
    return new PeerConnection(name, { ...config, bindAddress: '127.0.0.1' })
  },
} as unknown as Library

const codeOf = (work: Promise<unknown>) => work.then(undefined, (error) => `${error.code}: ${error.message}`)

describe('network: WebRTC', () => {
  let mesh: TestMesh
  let [relay, home, browser]: Network[] = []
  let answerer: Answerer
  let metrics: ReturnType<typeof createMetrics>
  let load: () => Library
  const made: PeerConnection[] = []

  beforeEach(async () => {
    mesh = await TestMesh.create(['full', 'full', 'light', 'light'])
    relay = await mesh.start(0)
    const config = { listen: [], bootstrap: [addressOf(relay)] }
    ;[home, browser] = await Promise.all([1, 2].map((seat) => mesh.start(seat, { config })))
    metrics = createMetrics({ isLowPower: true })
    load = () => ON_LOOPBACK
    answerer = new Answerer(home.libp2p, metrics, () => load())
    await answerer.start()
    await until(() => home.relays().length === 1)
    await browser.connect(home.addresses()[0], patience())
  })
  afterEach(async () => {
    await answerer.stop()
    await mesh.stopAll()
    for (const rtc of made.splice(0)) rtc.close()
  })

  const toHome = (from = browser) => from.libp2p.getConnections(home.libp2p.peerId)
  const failures = async () => Number(/outcome="failed"} (\d+)/.exec(await metrics.scrape())?.[1] ?? 0)

  /** Does what a browser does, up to the open channel. */
  async function offer({ from = browser, candidates = [] as Candidate[] } = {}) {
    const rtc = new ON_LOOPBACK.PeerConnection('browser', { iceServers: [] })
    made.push(rtc)
    const channel = rtc.createDataChannel(CHANNEL.label, CHANNEL.init)
    await until(() => rtc.gatheringState() === 'complete')
    const own = descriptionOf(rtc.localDescription()!.sdp)
    const answer = await sendOffer(toHome(from)[0], { ...own, candidates }, patience())
    rtc.setRemoteDescription(sdpOf(answer, 'answer'), 'answer')
    await until(() => channel.isOpen())
    return { rtc, channel, port: own.candidates[0].port }
  }

  function upgrade(channel: DataChannel, { libp2p } = browser) {
    const send = (message: Uint8Array) => (channel.sendMessageBinary(message), channel.bufferedAmount())
    const remoteAddr = multiaddr(`/webrtc/p2p/${home.libp2p.peerId}`)
    const init = { remoteAddr, direction: 'outbound', log: libp2p.logger.forComponent('test') } as const
    const connection = new ChannelConnection({ send, close: () => channel.close() }, init)
    channel.setBufferedAmountLowThreshold(LOW_WATER_BYTES)
    channel.onBufferedAmountLow(() => connection.onMuxerDrain())
    channel.onClosed(() => connection.onTransportClosed())
    channel.onMessage((message) => connection.onData(message as Buffer))
    return componentsOf(libp2p).upgrader.upgradeOutbound(connection, { signal: patience() })
  }

  it('runs Noise in the channel, knows the real address, and sends nothing to a candidate on this machine', async () => {
    const bystander = createSocket('udp4').bind(0, '127.0.0.1').unref()
    await once(bystander, 'listening')
    let packets = 0
    bystander.on('message', () => packets++)
    const { channel, port } = await offer({ candidates: [{ host: '127.0.0.1', port: bystander.address().port }] })
    const connection = await upgrade(channel)
    expect(connection.encryption).to.equal('/kairos/noise/1.0.0')
    await until(() => answerer.connections === 1)
    const direct = home.libp2p.getConnections(browser.libp2p.peerId).find((one) => one.direct)!
    expect(String(direct.remoteAddr)).to.equal(`/ip4/127.0.0.1/udp/${port}/webrtc/p2p/${browser.libp2p.peerId}`)

    const [sent, parts] = [randomBytes(6_000_000), [] as Uint8Array[]]
    await home.libp2p.handle('/test', (stream) => void stream.send(sent))
    const stream = await connection.newStream('/test')
    stream.addEventListener('message', ({ data }) => parts.push(data.slice()))
    await until(() => parts.reduce((sum, part) => sum + part.length, 0) === sent.length)
    expect(sent.equals(Buffer.concat(parts))).to.equal(true)
    expect(packets).to.equal(0)
    bystander.close()
  })

  it('closes the relayed connection only when its transfers have ended', async () => {
    await home.libp2p.handle([BLOCKS_PROTOCOL], () => undefined)
    const [relayed] = toHome()
    const stream = await relayed.newStream(BLOCKS_PROTOCOL)
    await upgrade((await offer()).channel)
    const idle = await mesh.start(3, { config: { listen: [], bootstrap: [addressOf(relay)] } })
    await idle.connect(home.addresses()[0], patience())
    await upgrade((await offer({ from: idle })).channel, idle)
    await until(() => toHome(idle).every(({ direct }) => direct))
    expect(stream.status).to.equal('open')
    stream.abort(new Error('done'))
    await until(() => relayed.status !== 'open')
    expect(browser.link(home.libp2p.peerId.toString())?.kind).to.equal('punched')
  })

  async function closeChannel() {
    const { channel } = await offer()
    const connection = await upgrade(channel)
    channel.close()
    return connection
  }

  async function closeCircuit() {
    const [relayed] = toHome()
    const streams = browser.libp2p.getConnections(relay.libp2p.peerId).flatMap((connection) => connection.streams)
    await streams.find(({ protocol }) => protocol.endsWith('/hop'))!.close()
    return relayed
  }

  for (const [name, closeBeneath] of Object.entries({ 'data channel': closeChannel, circuit: closeCircuit })) {
    it(`fails only the new stream on an open connection whose ${name} has closed`, async () => {
      const connection = await closeBeneath()
      expect(connection.status).to.equal('open')
      expect(await connection.newStream('/test').catch((error) => error)).to.be.an('error')
      expect(connection.status).to.equal('aborted')
    })

    it(`can abort an open connection whose ${name} has closed`, async () => {
      const connection = await closeBeneath()
      expect(connection.status).to.equal('open')
      connection.abort(new Error('it is silent'))
      expect(connection.status).to.equal('aborted')
    })
  }

  it('ends a connection whose data channel has closed while its bytes were delayed', async () => {
    const { channel } = await offer()
    const connection = await upgrade(channel)
    const endDelay = delaySending(browser.libp2p, 60_000)
    partsOf(connection).muxer!.send(new Uint8Array(12))
    channel.close()
    endDelay()
    expect(connection.status).to.equal('aborted')
  })

  it('fails only the answer of a call when its sign of life meets a closed data channel', async () => {
    const { channel } = await offer()
    await upgrade(channel)
    await until(() => answerer.connections === 1)
    const [begun, stopped] = [Promise.withResolvers<void>(), new AbortController()]
    async function answer({ keepAlive }) {
      keepAlive(3000)
      begun.resolve()
      await once(stopped.signal, 'abort')
    }
    const respond = (stream, _, signal) => receiveCall(stream, signal, answer)
    await serve(browser.libp2p, CALLS_PROTOCOL, { maxStreams: 1, respond })
    const direct = home.libp2p.getConnections(browser.libp2p.peerId).find((one) => one.direct)!
    mock.timers.enable({ apis: ['setInterval'] })
    try {
      const limits = { signal: patience(), silenceMs: 30_000, broken: () => new Error('broken off') }
      const messages = sendCall(await direct.newStream(CALLS_PROTOCOL), { route: '' }, new Uint8Array(1), limits)
      const asked = messages.next().catch(({ message }) => message)
      await begun.promise
      channel.close()
      mock.timers.tick(3000)
      expect(await asked).to.equal('broken off')
    } finally {
      stopped.abort()
      mock.timers.reset()
    }
  })

  it('admits only the member that made the offer', async () => {
    const other = await mesh.start(3)
    await upgrade((await offer()).channel, other).catch(() => undefined)
    await until(async () => (await failures()) === 1)
    expect(answerer.connections).to.equal(0)
  })

  it('ends a connection that sends text, opens a second channel, or is the oldest of three', async () => {
    const [first, second, third] = [await offer(), await offer(), await offer()]
    await until(() => !first.channel.isOpen())
    second.channel.sendMessage('text')
    third.rtc.createDataChannel('more')
    await until(() => !second.channel.isOpen() && !third.channel.isOpen())
    expect(await metrics.scrape()).to.include('outcome="failed"} 3')
  })

  it('refuses offers that come too often, without a relay, or while the library is broken', async () => {
    load = () => loadLibrary(import.meta.dirname)
    expect(await codeOf(offer({ from: relay }))).to.equal('E_WEBRTC_REFUSED: the connection is not relayed')
    expect(answerer.failure).to.equal(undefined)
    const answers = await Promise.all(Array.from({ length: 6 }, () => codeOf(offer())))
    expect(answers).to.include('E_WEBRTC_REFUSED: the node cannot load its WebRTC library')
    expect(answers).to.include('E_WEBRTC_REFUSED: there are too many offers')
    expect(answerer.failure?.message).to.include('node-datachannel cannot be loaded')
  })
})
