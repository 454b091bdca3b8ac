import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { crc32 } from 'node:zlib'
import type { Stream } from '@libp2p/interface'
import { AbstractMessageStream } from '@libp2p/utils'
import { expect } from 'chai'
import * as fc from 'fast-check'
import type { Uint8ArrayList } from 'uint8arraylist'
import { patchedYamux } from '../../node/mesh/network/patches/yamux.ts'
import { rounds, SEED } from '../helpers/seeds.ts'

const library = (path: string) => new URL(`../../node_modules/${path}.js`, import.meta.url)
const NOISE = '@chainsafe/libp2p-noise/dist/src/utils'
const BYPASSED = [
  '@libp2p/utils/dist/src/abstract-message-stream',
  '@libp2p/utils/dist/src/abstract-stream-muxer',
  '@libp2p/utils/dist/src/length-prefixed-decoder',
  '@libp2p/yamux/dist/src/muxer',
  '@libp2p/yamux/dist/src/stream',
  '@libp2p/tcp/dist/src/socket-to-conn',
  NOISE,
]
const REVIEWED = '02987ba2f532aafd'
const { toMessageStream } = await import(library(NOISE).href)

const nothing = (): void => undefined
const log = Object.assign(() => undefined, { trace: nothing, error: nothing, enabled: false, newScope: () => log })

/** Stands in for the cipher. Its tag depends on the bytes and on their place in the order. */
function sealer(): (plain: Uint8Array) => Buffer {
  let nonce = 0
  return (plain) => Buffer.concat([plain, Buffer.from(String(crc32(plain, nonce++)).padStart(16))])
}

class Tcp extends AbstractMessageStream {
  readonly written: Uint8Array[] = []
  isFull = false
  socket: object | undefined
  sendReset = nothing
  sendPause = nothing
  sendResume = nothing
  close = async () => undefined

  sendData(data: Uint8ArrayList) {
    this.written.push(data.slice())
    return { sentBytes: data.byteLength, canSendMore: !this.isFull }
  }
}

/** The library's Noise and yamux over a wire in memory. Only a connection with a socket gets the short path. */
function connect(isShort: boolean) {
  const tcp = new Tcp({ log, direction: 'inbound' })
  if (isShort)
    tcp.socket = {
      writableHighWaterMark: 65_536,
      get writableLength() {
        return tcp.isFull ? 65_536 : 0
      },
    }
  const [seal, reseal] = [sealer(), sealer()]
  const noise = toMessageStream(tcp, {
    encrypt: (plain: Uint8Array) => seal(plain.subarray()),
    decrypt(sealed: Uint8Array) {
      const plain = sealed.subarray().subarray(0, -16)
      if (!reseal(plain).equals(sealed.subarray())) throw new Error('a wrong tag')
      return plain
    },
  })
  const counts = { library: 0 }
  for (const layer of [tcp, noise])
    for (const event of ['message', 'idle']) layer.addEventListener(event, () => (counts.library += 1))
  const muxer = patchedYamux({ enableKeepAlive: false })().createStreamMuxer(noise)
  const streams: { stream: Stream; got: Uint8Array[] }[] = []
  muxer.addEventListener('stream', ({ detail: stream }) => {
    const got: Uint8Array[] = []
    streams.push({ stream, got })
    stream.addEventListener('message', ({ data }) => got.push(data.slice()))
  })
  return { tcp, noise, muxer, streams, counts }
}

interface Frame {
  version: number
  type: number
  flag: number
  id: number
  length: number
}

function frameOf({ version, type, flag, id, length }: Frame): Buffer {
  const frame = Buffer.alloc(12 + (type === 0 ? length : 0), `${id}-${length}`)
  frame.writeUInt32BE((version << 24) | (type << 16) | flag)
  frame.writeUInt32BE(length, frame.writeUInt32BE(id, 4))
  return frame
}

/** The usual value, and one time in `times` another. */
const mostly = <T>(usual: fc.Arbitrary<T>, rare: fc.Arbitrary<T>, times: number) =>
  fc.oneof({ arbitrary: usual, weight: times }, { arbitrary: rare, weight: 1 })
const zeroOr = (...rare: number[]) => mostly(fc.constant(0), fc.constantFrom(...rare), 40)
const size = mostly(fc.nat(300), fc.constantFrom(0, 4096, 16_383, 16_384, 16_385, 16_396, 60_000, 130_000, 262_100), 6)
const cut = mostly(fc.constant(Infinity), fc.integer({ min: 1, max: 400 }), 3)
const frame = fc.record({
  version: mostly(fc.constant(0), fc.constant(1), 300),
  type: zeroOr(1, 1, 1, 2, 3, 9),
  flag: zeroOr(1, 2, 4, 8),
  id: mostly(fc.constantFrom(1, 3), fc.constantFrom(0, 2, 5), 60),
  length: size,
})
const step = fc.record({
  frames: fc.array(frame, { maxLength: 3 }),
  /** Where the frames are split between packets, and the packets between reads. */
  cuts: fc.tuple(cut, cut),
  flipped: mostly(fc.constant(-1), fc.nat(40), 60),
  action: fc.constantFrom('send', 'send', 'send', 'send', 'pause', 'resume', 'fill', 'drain', 'drain'),
  stream: fc.nat(1),
  length: size,
})
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never

const OPENING: Step = {
  frames: [1, 3].map((id) => ({ version: 0, type: 1, flag: 1, id, length: 0 })),
  cuts: [Infinity, Infinity],
  flipped: -1,
  action: 'drain',
  stream: 0,
  length: 0,
}

function wireOf({ frames, cuts: [cut], flipped }: Step, seal: ReturnType<typeof sealer>): Buffer {
  const [plain, packets] = [Buffer.concat(frames.map(frameOf)), [] as Buffer[]]
  for (let at = 0, length = Math.min(cut, 65_000); at < plain.length; at += length, length = 65_000) {
    const sealed = seal(plain.subarray(at, at + length))
    packets.push(Buffer.of(sealed.length >> 8, sealed.length & 0xff), sealed)
  }
  const wire = Buffer.concat(packets)
  if (flipped >= 0 && flipped < wire.length) wire[flipped]! ^= 4
  return wire
}

function act({ tcp, streams }: ReturnType<typeof connect>, { action, stream: nth, length }: Step): unknown {
  const { stream } = streams[nth]!
  if (action === 'fill' || action === 'drain') tcp.isFull = action === 'fill'
  try {
    if (action === 'send') return stream.send(Buffer.alloc(length, String(length)))
    if (action === 'drain') return tcp.onMuxerDrain()
    return action === 'fill' ? undefined : stream[action]()
  } catch (error) {
    return (error as Error).name
  }
}

/** @returns all that the streams' users and the peer can see after each step */
async function play(isShort: boolean, steps: Step[]) {
  const [connection, seal, seen] = [connect(isShort), sealer(), [] as unknown[]]
  const { tcp, noise, muxer, streams, counts } = connection
  const digest = (pieces: Uint8Array[]) => crc32(Buffer.concat(pieces.splice(0)))
  for (const one of [OPENING, ...steps]) {
    const wire = wireOf(one, seal)
    for (const read of [wire.subarray(0, one.cuts[1]), wire.subarray(one.cuts[1])]) tcp.onData(read)
    const result = act(connection, one)
    await new Promise(process.nextTick)
    const ofStreams = streams.map(({ stream, got }) => [
      digest(got),
      stream.status,
      stream.readStatus,
      stream.writableNeedsDrain,
    ])
    seen.push([result, digest(tcp.written), tcp.status, noise.status, muxer.status, ofStreams])
  }
  tcp.abort(new Error('the test is over'))
  return { seen, counts }
}

describe('the short path of small frames', () => {
  it('does what the library’s path does, also with split, damaged and malformed input and a full socket', () =>
    fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 20, size: 'max' }), async (steps) => {
        expect((await play(true, steps)).seen).to.deep.equal((await play(false, steps)).seen)
      }),
      { seed: SEED, numRuns: rounds(200) },
    ))

  it('is taken by a small message in both directions', async () => {
    const steps: Step[] = [
      { ...OPENING, frames: [{ version: 0, type: 0, flag: 0, id: 1, length: 100 }], action: 'send', length: 100 },
    ]
    expect((await play(true, steps)).counts.library).to.equal(0)
    expect((await play(false, steps)).counts.library).to.be.above(0)
  })

  it('was reviewed against these files of the libraries', () => {
    const hash = BYPASSED.reduce((sum, path) => sum.update(readFileSync(library(path))), createHash('sha256'))
    const advice = 'read what changed, adapt node/mesh/network/patches/small-frames.ts, and then update REVIEWED'
    expect(hash.digest('hex').slice(0, 16), advice).to.equal(REVIEWED)
  })
})
