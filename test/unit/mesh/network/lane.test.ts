import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { mock } from 'node:test'
import { expect } from 'chai'
import { Uint8ArrayList } from 'uint8arraylist'
import { freeWhenSent, takeBuffer } from '../../../../node/base/host/block-buffers.ts'
import { Lane } from '../../../../node/mesh/network/lanes/lane.ts'
import * as limits from '../../../../protocols/lane/constants.ts'
import { recordHead } from '../../../../protocols/lane/index.ts'

describe('a lane', () => {
  let own: Socket
  let peer: Socket
  let lane: Lane
  let closed: { message: string; isBroken: boolean } | undefined

  beforeEach(async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await once(server, 'listening')
    peer = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => undefined)
    ;[[own], closed] = [await once(server, 'connection'), undefined]
    server.close()
    mock.timers.enable({ apis: ['setInterval'] })
    const ignore = (): void => undefined
    lane = new Lane((onData) => own.on('data', onData), {
      findLimit: () => undefined,
      slackMs: () => 100,
      received: ignore,
      sent: ignore,
      onDrain: ignore,
      onEnd: ignore,
      onClose: ({ message }, isBroken) => (closed = { message, isBroken }),
    })
  })
  afterEach(() => {
    lane.close(new Error('the test has ended'))
    peer.destroy()
    mock.timers.reset()
  })

  const pass = (periods: number): void => mock.timers.tick(periods * limits.KEEPALIVE_MS)
  const arrives = (...parts: Uint8Array[]) => (peer.write(Buffer.concat(parts)), once(own, 'data'))

  it('sends keepalives, lives on those of its peer, and breaks when they stop', async () => {
    pass(1)
    expect((await once(peer, 'data'))[0]).to.deep.equal(recordHead('data'))
    await arrives(recordHead('data'))
    pass(limits.MAX_SILENT_PERIODS)
    expect(closed).to.equal(undefined)
    const reading = lane.next().catch(({ code }) => code)
    pass(1)
    expect(closed).to.deep.equal({ message: 'the lane has fallen silent', isBroken: true })
    expect([await reading, own.destroyed]).to.deep.equal(['E_STREAM_CLOSED', true])
  })

  it('stops reading while its reader is behind, and does not take that for silence', async () => {
    const frames = limits.MAX_QUEUED_BYTES / limits.MIN_FRAME_COST_BYTES
    peer.write(Buffer.concat([recordHead('data', frames), Buffer.alloc(frames)]))
    await once(own, 'pause')
    pass(10 * limits.MAX_SILENT_PERIODS)
    expect(closed).to.equal(undefined)
    await lane.next()
    expect(own.isPaused()).to.equal(false)
  })

  it('frees a disposable buffer when its last bytes are sent, and no other', async () => {
    const [block, kept] = [
      takeBuffer(2 ** 18)
        .fill(7)
        .subarray(0, 8),
      new Uint8Array(8).fill(8),
    ]
    const received = peer.toArray()
    const send = async (...parts: Uint8Array[]): Promise<number[]> => {
      lane.send(new Uint8ArrayList(...parts))
      await new Promise((resolve) => own.write(Buffer.alloc(0), resolve))
      return [block.length, kept.length]
    }
    freeWhenSent(block)
    expect(await send(block.subarray(0, 5))).to.deep.equal([8, 8])
    expect(await send(block.subarray(5), kept)).to.deep.equal([0, 8])
    own.end()
    expect(Buffer.concat(await received).subarray(-11)).to.deep.equal(Buffer.of(7, 7, 7, ...kept))
  })

  it('ends at an answer without a marker', async () => {
    await arrives(recordHead('answer'))
    expect(await lane.next().catch(({ code }) => code)).to.equal('E_FRAME_MALFORMED')
  })

  for (const [when, isBroken, before] of [
    ['between frames', false, () => arrives(recordHead('data', 2), Uint8Array.of(1, 0))],
    ['inside a frame', true, () => arrives(recordHead('data', 2), Uint8Array.of(2, 0))],
    ['before its first answer', true, () => lane.send(new Uint8ArrayList(Uint8Array.of(0)))],
  ] as const)
    it(`counts as ${isBroken ? 'broken' : 'reset'} if its socket closes ${when}`, async () => {
      await before()
      peer.destroy()
      await new Promise((resolve) => own.once('close', resolve))
      expect(closed).to.deep.equal({ message: 'the lane was interrupted', isBroken })
    })
})
