import { mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Libp2p, PeerId } from '@libp2p/interface'
import { defaultLogger } from '@libp2p/logger'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { Reconnect } from '../../../../node/mesh/network/connections/reconnect.ts'

const newPeers = (length: number): Promise<PeerId[]> =>
  Promise.all(Array.from({ length }, async () => peerIdFromPrivateKey(await generateKeyPair('Ed25519'))))

describe('a node that lacks peers and hears of six', () => {
  beforeEach(() => mock.timers.enable({ apis: ['setTimeout', 'Date'] }))
  afterEach(() => mock.timers.reset())

  /** @returns who was dialled in so many ms, by the order in which they were heard of */
  async function dialled(ms: number, outcome: () => Promise<never>, lacking = 2): Promise<number[]> {
    const [connected, heard, order] = [await newPeers(12 - lacking), await newPeers(6), [] as number[]]
    const libp2p = Object.assign(new EventTarget(), {
      getPeers: () => connected,
      getConnections: () => connected.map(() => ({ direction: 'outbound' })),
    })
    const reconnect = new Reconnect({
      libp2p: libp2p as unknown as Libp2p,
      logger: defaultLogger(),
      bootstrap: [],
      remembered: [],
      isBanned: () => false,
      dial(peer) {
        order.push(heard.indexOf(peer))
        return outcome()
      },
    })
    await reconnect.start()
    for (const id of heard) libp2p.dispatchEvent(new CustomEvent('peer:discovery', { detail: { id } }))
    for (let passed = 0; passed < ms; passed += 250) {
      mock.timers.tick(250)
      await turn()
    }
    await reconnect.stop()
    return order
  }

  it('dials one, and the next when that has not answered for 3 s', async () => {
    expect(await dialled(4_000, () => new Promise(() => {}))).to.deep.equal([0, 1])
  })

  it('dials a quarter of those that it lacks at once', async () => {
    expect(await dialled(1_000, () => new Promise(() => {}), 8)).to.deep.equal([0, 1])
  })

  it('tries each before it tries any again', async () => {
    expect(await dialled(1_500, () => Promise.reject(new Error('refused')))).to.deep.equal([0, 1, 2, 3, 4, 5])
  })
})
