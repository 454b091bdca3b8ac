import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { expect } from 'chai'
import { createLanes } from '../../../../node/mesh/network/index.ts'
import { lanePortOf } from '../../../../node/mesh/network/lanes/port.ts'
import { TRUSTED_PENDING } from '../../../../node/mesh/network/limits.ts'
import { delaySending } from '../../../../node/mesh/network/patches/connection-parts.ts'
import type { Network } from '../../../../node/mesh/network/types.ts'
import { BlocksClient, createBlocksHandler, openPush } from '../../../../protocols/blocks/index.ts'
import { CONTROL, controlCodec } from '../../../../protocols/lane/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sendFrame } from '../../../../protocols/shared/frames.ts'
import { matches, randomBlocks, type TestBlock } from '../../../helpers/content/block-peers.ts'
import { addressOf, patience, TestMesh, until, type StartOptions } from './mesh.ts'

const MIB = 2 ** 20
const portOf = (network: Network): number => Number(addressOf(network).split('/')[4])

/** One connection through the proxy. */
interface Passage {
  bytes: number
  isLane: boolean
  socket: Socket
}

type Options = StartOptions & { hasLanes?: boolean; maxLanes?: number }

describe('lanes for blocks', () => {
  let mesh: TestMesh
  let blocks: TestBlock[]
  let passages: Passage[]
  let stops: (() => unknown)[]
  /** Takes the place of the proxy for a lane. */
  let intercept: ((socket: Socket, hello: Buffer) => void) | undefined

  before(async () => {
    blocks = [...(await randomBlocks(3, MIB)), ...(await randomBlocks(20, 1000))]
  })
  beforeEach(async () => {
    ;[mesh, passages, stops, intercept] = [await TestMesh.create(['full', 'full']), [], [], undefined]
  })
  afterEach(async () => {
    for (const stop of stops) await stop()
    await mesh.stopAll()
  })

  async function start(index: number, { hasLanes = true, maxLanes, ...options }: Options = {}) {
    const network = await mesh.start(index, options)
    const { libp2p } = network
    const lanes = createLanes(libp2p, maxLanes)!
    const held = new Map(blocks.map(({ cid, bytes }) => [String(cid), bytes]))
    const state = { pushed: 0, verdicts: 0, putError: undefined as Error | undefined, stored: Promise.resolve() }
    const judge = (): void => void state.verdicts++
    const handler = createBlocksHandler({
      libp2p,
      lanes: hasLanes ? lanes : undefined,
      source: { sizeOf: async (cid) => held.get(String(cid))?.length, get: async (cid) => held.get(String(cid)) },
      sink: {
        matches,
        put: () => (state.pushed++, state.putError ? Promise.reject(state.putError) : state.stored),
      },
      mayPush: () => true,
      lease: () => ({ add: () => undefined, release: () => undefined }),
      refused: () => undefined,
      judge,
      log: libp2p.logger.forComponent('test'),
    })
    await handler.start()
    const open = lanes.open.bind(lanes)
    const client = new BlocksClient({ openStream: open, matches, judge })
    stops.push(() => (client.stop(), handler.stop()))
    const take = async (): Promise<void> => undefined
    const fetch = async (from: { network: Network }): Promise<void> => {
      const wants = blocks.map(({ cid }) => client.want(from.network.libp2p.peerId, cid, { take, signal: patience() }))
      expect((await Promise.all(wants)).map((bytes) => bytes?.length)).to.deep.equal(
        blocks.map((one) => one.bytes.length),
      )
    }
    return { network, state, open, fetch }
  }

  /** The first node dials the second through a proxy, which sees every connection. */
  async function pair(options: Options = {}, ofDialler: Options = {}) {
    const [dialler, listener] = [await start(0, ofDialler), await start(1, options)]
    const proxy = createServer((socket) => {
      stops.push(() => socket.destroy())
      socket
        .on('error', () => undefined)
        .once('data', (first: Buffer) => {
          const passage = { bytes: 0, isLane: first[0] === 0x16, socket }
          passages.push(passage)
          if (passage.isLane && intercept !== undefined) return intercept(socket, first)
          const onward = connect(portOf(listener.network), '127.0.0.1').on('error', () => undefined)
          onward.write(first)
          for (const [from, to] of [
            [socket, onward],
            [onward, socket],
          ] as const)
            from
              .on('data', ({ length }) => (passage.bytes += length))
              .on('close', () => to.destroy())
              .pipe(to)
        })
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    stops.push(() => proxy.close())
    await dialler.network.connect(`/ip4/127.0.0.1/tcp/${(proxy.address() as AddressInfo).port}`, patience())
    return { dialler, listener }
  }

  const lanes = (): Passage[] => passages.filter(({ isLane }) => isLane)
  const laneBytes = (): number => lanes().reduce((sum, { bytes }) => sum + bytes, 0)
  async function untilOnLane(transfer: () => Promise<unknown>): Promise<void> {
    for (
      const [before, deadline] = [laneBytes(), patience()];
      laneBytes() < before + 3 * MIB;
      deadline.throwIfAborted()
    )
      await transfer()
  }

  it('carry the wants of both ends on the port of the connection, and end with it', async () => {
    const { dialler, listener } = await pair()
    await untilOnLane(() => dialler.fetch(listener))
    await untilOnLane(() => listener.fetch(dialler))
    expect(lanes()).to.have.length(2)
    const traffic = lanePortOf(dialler.network.libp2p)!.traffic.of(mesh.seat(1).peerId)!
    expect(traffic.receivedBytes + traffic.sentBytes).to.be.above(
      0.95 * passages.reduce((sum, one) => sum + one.bytes, 0),
    )
    listener.network.isolate(true)
    await until(() => lanes().every(({ socket }) => socket.destroyed))
    expect([dialler.state.verdicts, listener.state.verdicts]).to.deep.equal([0, 0])
  })

  it('carry pushes of both ends to their end or their refusal, and leave nothing open', async () => {
    const { dialler, listener } = await pair()
    for (const [from, to] of [
      [dialler, listener],
      [listener, dialler],
    ] as const)
      for (const isRefused of [false, true]) {
        const push = await openPush(from.open, to.network.libp2p.peerId, patience())
        const pushAll = () => Promise.all(blocks.map(({ cid, bytes }) => push.push(cid, bytes)))
        await untilOnLane(pushAll)
        if (isRefused) {
          to.state.putError = new CodedError('E_QUOTA', 'the store is full')
          expect(await push.push(blocks[3]!.cid, blocks[3]!.bytes).catch((error) => error.code)).to.equal('E_QUOTA')
        } else await push.finish()
        const streams = () => [from, to].flatMap(({ network }) => network.libp2p.getConnections()[0]!.streams)
        await until(() => lanes().every(({ socket }) => socket.destroyed))
        await until(() => streams().every(({ protocol }) => !protocol.startsWith('/kairos/lane/')))
      }
    expect([dialler.state.verdicts, listener.state.verdicts]).to.deep.equal([0, 0])
  })

  it('cost a peer that sends a control frame out of turn, or a malformed one', async () => {
    const { dialler, listener } = await pair()
    const offer = controlCodec.encode({ type: 'offer', id: new Uint8Array(16), key: new Uint8Array(32) })
    for (const [index, control] of [offer, controlCodec.encode({ type: 'moved' }), offer.subarray(1)].entries()) {
      const stream = await dialler.network.libp2p.getConnections()[0]!.newStream('/kairos/lane/1.0.0')
      sendFrame(stream, Uint8Array.of(CONTROL, ...control))
      await until(() => stream.status === 'reset' && listener.state.verdicts === index + 1)
    }
    expect(lanes()).to.deep.equal([])
  })

  it('are not offered beyond their limit, until one has closed', async () => {
    const { dialler, listener } = await pair({ maxLanes: 1 })
    const push = await openPush(dialler.open, listener.network.libp2p.peerId, patience())
    await untilOnLane(() => Promise.all(blocks.map(({ cid, bytes }) => push.push(cid, bytes))))
    await dialler.fetch(listener)
    await listener.fetch(dialler)
    expect(lanes()).to.have.length(1)
    await push.finish()
    await untilOnLane(() => dialler.fetch(listener))
  })

  for (const [protocol, windowMib] of [
    ['/kairos/lane/1.1.0', 32],
    ['/kairos/lane/1.0.0', 4],
  ] as const)
    it(`let a push on ${protocol} run ${windowMib} MiB ahead of the disk`, async () => {
      const [{ dialler, listener }, disk] = [await pair(), Promise.withResolvers<void>()]
      if (windowMib === 4) await listener.network.libp2p.unhandle('/kairos/lane/1.1.0')
      listener.state.stored = disk.promise
      const push = await openPush(dialler.open, listener.network.libp2p.peerId, patience())
      const pushed = (await randomBlocks(windowMib + 2, MIB)).map(({ cid, bytes }) => push.push(cid, bytes))
      await until(() => listener.state.pushed >= windowMib)
      expect([listener.state.pushed, push.canTake]).to.deep.equal([windowMib, windowMib === 32])
      disk.resolve()
      await Promise.all(pushed)
      await push.finish()
      expect(listener.state.verdicts).to.equal(0)
    })

  it('are not dialled beyond their limit', async () => {
    const { dialler, listener } = await pair({}, { maxLanes: 1 })
    await untilOnLane(() => dialler.fetch(listener))
    await listener.fetch(dialler)
    await listener.fetch(dialler)
    expect(lanes()).to.have.length(1)
  })

  it('leave further streams on libp2p after one was cut inside a frame, at no cost to either end', async () => {
    const { dialler, listener } = await pair({ config: { line: { upload_rate_bytes: 8 * MIB } } })
    await untilOnLane(() => dialler.fetch(listener))
    const [before, { socket }] = [laneBytes(), lanes()[0]!]
    // The markers' answers arrive while a block is under way.
    socket.on('data', () => laneBytes() > before + MIB / 4 && socket.destroy())
    expect(await dialler.fetch(listener).catch(({ code }) => code)).to.equal('E_STREAM_CLOSED')
    await dialler.fetch(listener)
    expect(lanes()).to.have.length(1)
    expect([dialler.state.verdicts, listener.state.verdicts]).to.deep.equal([0, 0])
  })

  it('obey the upload limit', async () => {
    const { dialler, listener } = await pair({ config: { line: { upload_rate_bytes: 64 * MIB } } })
    await untilOnLane(() => dialler.fetch(listener))
    const limit = lanePortOf(listener.network.libp2p)!.limits.upload
    let [allowed, counted] = [0, 0]
    const [room, sent, before] = [limit.room.bind(limit), limit.sent.bind(limit), laneBytes()]
    limit.room = (wake) => (allowed = room(wake))
    limit.sent = (bytes, wake) => void ((counted += bytes <= allowed ? bytes : NaN), sent(bytes, wake))
    await dialler.fetch(listener)
    expect(counted).to.be.above(3 * MIB)
    expect(laneBytes() - before).to.be.above(3 * MIB)
  })

  it('obey a limit on downloads that comes while they are open', async () => {
    const { dialler, listener } = await pair()
    await untilOnLane(() => dialler.fetch(listener))
    const { limits } = lanePortOf(dialler.network.libp2p)!
    limits.change({ download_rate_bytes: 4 * MIB })
    const [before, began] = [laneBytes(), performance.now()]
    await dialler.fetch(listener)
    // A lower bound holds on a machine of any speed.
    expect(performance.now() - began).to.be.at.least((1000 * (laneBytes() - before - MIB)) / (4 * MIB))
    expect(laneBytes() - before).to.be.above(3 * MIB)
  })

  it('are not dialled for a peer that does not know them, or while sending is delayed', async () => {
    const { dialler, listener } = await pair({ hasLanes: false })
    await dialler.fetch(listener)
    const end = delaySending(dialler.network.libp2p, 1)
    const push = await openPush(dialler.open, listener.network.libp2p.peerId, patience())
    await Promise.all(blocks.map(({ cid, bytes }) => push.push(cid, bytes)))
    end()
    expect(lanes()).to.deep.equal([])
  })

  it('leave a stream on libp2p if they cannot be dialled, and forget their key', async () => {
    let hello: Buffer | undefined
    intercept = (_, first) => (hello = first)
    const { dialler, listener } = await pair()
    await dialler.fetch(listener)
    await until(() => hello !== undefined)
    const port = lanePortOf(listener.network.libp2p)!
    await until(() => !port.lanes!.expects(lanes()[0]!.socket, hello!) && lanes()[0]!.socket.destroyed, 30_000)
    await dialler.fetch(listener)
    await listener.fetch(dialler)
    expect(lanes()).to.have.length(1)
  })

  it('count against the limit of handshakes until they are authenticated', async () => {
    const { dialler, listener } = await pair()
    const dial = (): Socket => {
      const socket = connect(portOf(listener.network), '127.0.0.1').on('error', () => undefined)
      stops.push(() => socket.destroy())
      return socket.resume()
    }
    await untilOnLane(() => listener.fetch(dialler))
    const halfway = Promise.withResolvers<Socket>()
    intercept = (_, hello) => {
      const socket = dial().once('data', () => halfway.resolve(socket))
      socket.write(hello)
    }
    await dialler.fetch(listener)
    const unfinished = await halfway.promise
    // The gater also limits the rate, so the sockets come one at a time.
    const idle: Socket[] = []
    while (!unfinished.destroyed && idle.length < 10 * TRUSTED_PENDING)
      await once(idle[idle.push(dial()) - 1]!, 'connect')
    await until(() => unfinished.destroyed)
    expect(lanes()[0]!.socket.destroyed).to.equal(false)
    await listener.fetch(dialler)
  })
})
