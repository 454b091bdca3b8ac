import { randomBytes } from 'node:crypto'
import { noise } from '@chainsafe/libp2p-noise'
import type { Libp2p, Stream } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { CONNECTION_WINDOW_BUDGET_BYTES, MAX_STREAM_WINDOW_BYTES } from '../../../../node/mesh/network/limits.ts'
import { nodeMuxer } from '../../../../node/mesh/network/transport/muxer.ts'
import { MIN_SEND_WINDOW_BYTES } from '../../../../node/mesh/network/transport/send-window.ts'
import { LineLimits } from '../../../../node/mesh/network/transport/line-limits.ts'
import { Pacer, type PacerInit } from '../../../../node/mesh/network/transport/pacer.ts'
import { wantedWindow, WindowBudget } from '../../../../node/mesh/network/transport/receive-window.ts'
import { BLOCKS_PROTOCOL } from '../../../../protocols/blocks/index.ts'
import { readFrames, writeFrame } from '../../../../protocols/shared/frames.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { until } from '../../../helpers/network/libp2p-pair.ts'

const MIB = 1_048_576

function limitedMuxer(settings) {
  const limits = new LineLimits(settings)
  return nodeMuxer((direction) => limits.find(direction, () => undefined))
}

interface Link {
  bytesPerMs: number
  roundTripMs: number
}

/** Sends without end, in virtual time, through a bottleneck with an unlimited queue. @returns what happened from `fromMs` on */
function simulate(linkAt: (ms: number) => Link, fromMs: number, untilMs: number) {
  let [now, busyUntil, bytes, longestWaitMs] = [0, 0, 0, 0]
  const answers: { id: number; at: number }[] = []
  const ping = (id: number) => answers.push({ id, at: Math.max(now, busyUntil) + linkAt(now).roundTripMs })
  const pacer = new Pacer({ ping, slackMs: () => 20, now: () => now })
  const wake = () => undefined
  while (now < untilMs) {
    for (let room = pacer.room(wake); room > 0; room = pacer.room(wake)) {
      busyUntil = Math.max(now, busyUntil) + room / linkAt(now).bytesPerMs
      pacer.sent(room, wake)
      if (now < fromMs) continue
      bytes += room
      longestWaitMs = Math.max(longestWaitMs, busyUntil - now)
    }
    const { id, at } = answers.shift()!
    now = Math.max(now, at)
    expect(pacer.answered(id)).to.equal(true)
  }
  return { use: bytes / (linkAt(now).bytesPerMs * (untilMs - fromMs)), longestWaitMs }
}

/**
 * Sends `totalBytes` over TCP on a link of 100 Mbit/s and 200 ms that loses 2 % of its packets. A lost packet is sent again
 * one round trip later, and holds up all that follows it. @returns the virtual milliseconds
 */
function sendWithLoss(pacerOf: (init: PacerInit) => Pick<Pacer, 'room' | 'sent' | 'answered'>, totalBytes: number) {
  let [now, busyUntil, arrivedAt, bytes, seed] = [0, 0, 0, 0, 35]
  const isLost = () => (seed = (seed * 48_271) % 2_147_483_647) % 100 < 2
  const answers: { id: number; at: number }[] = []
  const ping = (id: number) => answers.push({ id, at: Math.max(now + 100, arrivedAt) + 100 })
  const pacer = pacerOf({ ping, slackMs: () => 20, now: () => now })
  while (bytes < totalBytes) {
    for (let room; bytes < totalBytes && (room = pacer.room(Boolean)) > 0; bytes += room) {
      for (let left = room; left > 0; left -= 1_448) {
        busyUntil = Math.max(now, busyUntil) + Math.min(left, 1_448) / 12_500
        let at = busyUntil + 100
        while (isLost()) at += 200
        arrivedAt = Math.max(arrivedAt, at)
      }
      pacer.sent(room, Boolean)
    }
    const { id, at } = answers.shift()!
    now = Math.max(now, at)
    pacer.answered(id)
  }
  return arrivedAt
}

/** An unpaced stream. Its window doubles from 256 KiB to 1 MiB, and is given back whenever half of it has arrived. */
function unpaced({ ping }: PacerInit) {
  let [windowBytes, freeBytes] = [MIB / 4, MIB / 4]
  return {
    room: () => (freeBytes >= windowBytes / 2 ? windowBytes / 2 : 0),
    sent(bytes: number) {
      freeBytes -= bytes
      ping(bytes)
    },
    answered(bytes: number) {
      const growth = Math.min(windowBytes, MIB - windowBytes)
      windowBytes += growth
      freeBytes += bytes + growth
      return true
    },
  }
}

describe('the pacing of blocks', () => {
  for (const mebibytes of [8, 64]) {
    it(`sends ${mebibytes} MiB over a lossy link about as fast as an unpaced stream`, () => {
      const pacedMs = sendWithLoss((init) => new Pacer(init), mebibytes * MIB)
      expect(pacedMs).to.be.below(1.15 * sendWithLoss(unpaced, mebibytes * MIB))
    })
  }

  it('allows a short link more than an ordinary window, even when the peer is slow or after a pause', () => {
    let now = 0
    const ids: number[] = []
    const pacer = new Pacer({ ping: (id) => ids.push(id), slackMs: () => 20, now: () => now })
    function sendFor(roundTripMs: number): number {
      let bytes = 0
      for (let room; (room = pacer.room(Boolean)) > 0; bytes += room) pacer.sent(room, Boolean)
      now += roundTripMs
      for (const id of ids.splice(0)) pacer.answered(id)
      return bytes
    }
    sendFor(1)
    for (let round = 0; round < 10; round++) expect(sendFor(300)).to.be.above(MAX_STREAM_WINDOW_BYTES)
    now += 60_000
    expect(sendFor(1)).to.be.at.least(MAX_STREAM_WINDOW_BYTES)
  })

  for (const [megabits, roundTripMs] of [
    [10, 20],
    [10, 200],
    [100, 80],
    [300, 200],
    [1000, 1],
  ] as const) {
    it(`fills ${megabits} Mbit/s at ${roundTripMs} ms, and other messages wait at most about one round trip`, () => {
      const { use, longestWaitMs } = simulate(() => ({ bytesPerMs: megabits * 125, roundTripMs }), 0, 60_000)
      expect(use).to.be.above(0.9)
      expect(longestWaitMs).to.be.below(1.2 * roundTripMs + 30)
    })
  }

  it('empties its queue when the link becomes slower', () => {
    const link = (ms: number) => ({ bytesPerMs: ms < 3_000 ? 12_500 : 1_250, roundTripMs: 80 })
    expect(simulate(link, 6_000, 9_000).longestWaitMs).to.be.below(120)
  })

  it('keeps sending when a busy peer often answers late', () => {
    const link = (ms: number) => ({ bytesPerMs: 12_500, roundTripMs: ms % 400 < 100 ? 180 : 80 })
    expect(simulate(link, 3_000, 30_000).use).to.be.above(0.7)
  })

  it('fills the link again after the route has become longer', () => {
    const link = (ms: number) => ({ bytesPerMs: 12_500, roundTripMs: ms < 3_000 ? 10 : 200 })
    expect(simulate(link, 15_000, 45_000).use).to.be.above(0.9)
  })

  it('sends a peer that answers no marker only the first window, and ignores answers out of order', () => {
    const ids: number[] = []
    const pacer = new Pacer({ ping: (id) => ids.push(id), slackMs: () => 20, now: () => 0 })
    let bytes = 0
    for (let room; (room = pacer.room(Boolean)) > 0; bytes += room) pacer.sent(room, Boolean)
    expect(bytes).to.equal(MIN_SEND_WINDOW_BYTES)
    expect([pacer.answered(ids[1]!), pacer.answered(0), pacer.room(Boolean)]).to.deep.equal([false, false, 0])
  })
})

describe('the receive window', () => {
  const next = (mib: number, elapsedMs: number) =>
    wantedWindow({ windowBytes: mib * MIB, elapsedMs, roundTripMs: 200 }, MIB) / MIB

  it('grows while it limits the sender, and shrinks to the ordinary size when the sender is slow', () => {
    expect([next(0.5, 700), next(1, 700), next(1, 200), next(8, 200)]).to.deep.equal([1, 1, 2, 16])
    expect([next(8, 5_000), next(1, 5_000), next(0.5, 5_000)]).to.deep.equal([4, 1, 0.5])
  })

  it('gets no more than the budgets of its connection and of the node have left', () => {
    const node = new WindowBudget(10)
    const [one, two] = [new WindowBudget(7, node), new WindowBudget(7, node)]
    expect([one.take(9), two.take(9), two.take(1), one.take(-5), two.take(9)]).to.deep.equal([7, 3, 0, -5, 4])
  })
})

describe('streams of blocks on real connections', () => {
  const nodes: Libp2p[] = []
  afterEach(() => Promise.all(nodes.splice(0).map((node) => node.stop())))

  async function open(
    protocol: string,
    receivingMuxer: any,
    sendingMuxer = nodeMuxer(),
  ): Promise<[sender: Stream, receiver: any]> {
    for (const muxer of [sendingMuxer, receivingMuxer]) {
      const options = { transports: [tcp()], connectionEncrypters: [noise()], connectionMonitor: { enabled: false } }
      nodes.push(
        await createLibp2p({ ...options, addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] }, streamMuxers: [muxer] }),
      )
    }
    const received = Promise.withResolvers<Stream>()
    const [from, to] = nodes.slice(-2) as [Libp2p, Libp2p]
    await to.handle(protocol, received.resolve)
    return [await from.dialProtocol(to.getMultiaddrs(), protocol), await received.promise]
  }

  async function transfer(sender: Stream, receiver: Stream, frames: number): Promise<void> {
    const block = randomBytes(MIB)
    const reading = Array.fromAsync(readFrames(receiver, { maxFrameBytes: MIB }), (frame) => block.equals(frame))
    for (let sent = 0; sent < frames; sent++) await writeFrame(sender, block)
    await sender.close()
    expect(await reading).to.deep.equal(Array(frames).fill(true))
  }

  it('are paced towards a peer with the unchanged library', async () => {
    const [sender, receiver] = await open(BLOCKS_PROTOCOL, yamux())
    expect(sender.send(new Uint8Array(4 * MIN_SEND_WINDOW_BYTES))).to.equal(false)
    expect(sender.writeBufferLength).to.be.at.least(3 * MIN_SEND_WINDOW_BYTES)
    await until(() => receiver.readBufferLength === 4 * MIN_SEND_WINDOW_BYTES)
  })

  inFull.it('wait in onDrain until their write buffer is empty, as Bitswap expects', async () => {
    const [sender, receiver] = await open(BLOCKS_PROTOCOL, yamux())
    receiver.addEventListener('message', () => undefined)
    for (let round = 0; round < 2; round++) {
      if (!sender.send(new Uint8Array(2 * MIB))) await sender.onDrain()
      expect(sender.writeBufferLength).to.equal(0)
    }
  })

  inFull.it('share the limit on uploads, which other streams do not count against', async () => {
    const limited = limitedMuxer({ upload_rate_bytes: 2 * MIB })
    const pairs = [await open(BLOCKS_PROTOCOL, yamux(), limited), await open(BLOCKS_PROTOCOL, yamux(), limited)]
    const began = performance.now()
    await Promise.all(pairs.map(([sender, receiver]) => transfer(sender, receiver, 1)))
    // A lower bound holds on a machine of any speed.
    expect(performance.now() - began).to.be.at.least(880)
    await transfer(...(await open('/other/1.0.0', yamux(), limitedMuxer({ upload_rate_bytes: 1 }))), 1)
  })

  inFull.it('share the limit on downloads, which other streams do not count against', async () => {
    const limited = limitedMuxer({ download_rate_bytes: 2 * MIB })
    const pairs = [await open(BLOCKS_PROTOCOL, limited, yamux()), await open(BLOCKS_PROTOCOL, limited, yamux())]
    const began = performance.now()
    await Promise.all(pairs.map(([sender, receiver]) => transfer(sender, receiver, 1)))
    // Each stream begins with a window of 256 KiB, and an idle node may take a tenth of a second's worth at once.
    expect(performance.now() - began).to.be.at.least(630)
    await transfer(...(await open('/other/1.0.0', limitedMuxer({ download_rate_bytes: 1 }), yamux())), 1)
  })

  for (const [protocol, extraBytes] of [
    [BLOCKS_PROTOCOL, CONNECTION_WINDOW_BUDGET_BYTES],
    ['/other/1.0.0', 0],
  ] as const) {
    inFull.it(`give ${protocol} a window of ${1 + extraBytes / MIB} MiB on a long link`, async () => {
      const [sender, receiver] = await open(protocol, nodeMuxer())
      receiver.getRTT = () => 1_000_000
      await transfer(sender, receiver, 10)
      expect(receiver.recvWindow).to.equal(MAX_STREAM_WINDOW_BYTES + extraBytes)
      expect(receiver.maxReadBufferLength).to.be.above(receiver.recvWindow)
    })
  }
})
