import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Connection, Libp2p, PeerId } from '@libp2p/interface'
import { defaultLogger } from '@libp2p/logger'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { Reconnect } from '../../../../node/mesh/network/connections/reconnect.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { eventually } from '../../../helpers/processes.ts'

const somebody = async (): Promise<PeerId> => peerIdFromPrivateKey(await generateKeyPair('Ed25519'))

describe('who is dialled again', () => {
  let reconnect: Reconnect
  let dialled: string[]

  /** A node with so many peers, each of which has dialled it and was dialled by it at once. */
  const withPeers = async (count: number): Promise<void> => {
    const peers = await Promise.all(Array.from({ length: count }, somebody))
    const both = peers.flatMap(() => [{ direction: 'inbound' }, { direction: 'outbound' }]) as Connection[]
    const libp2p = Object.assign(new EventTarget(), {
      peerId: await somebody(),
      getPeers: () => peers,
      getConnections: () => both,
    }) as unknown as Libp2p
    dialled = []
    reconnect = new Reconnect({
      libp2p,
      logger: defaultLogger(),
      bootstrap: [],
      remembered: [],
      isBanned: () => false,
      async dial(peerId) {
        dialled.push(peerId.toString())
        throw new Error('away')
      },
    })
    await reconnect.start()
  }
  afterEach(() => reconnect.stop())

  inFull.it('is a member that is heard and not connected, until it answers', async () => {
    await withPeers(8)
    const light = await somebody()
    reconnect.spoke(light)
    await eventually('it was dialled twice', async () => dialled.length >= 2)
    expect(new Set(dialled)).to.deep.equal(new Set([light.toString()]))
  })

  it('is nobody but bootstrap peers where there are enough peers, however many connections they have', async () => {
    await withPeers(11)
    expect(reconnect.wantsPeers()).to.equal(true)
    await reconnect.stop()
    await withPeers(12)
    expect(reconnect.wantsPeers()).to.equal(false)
  })
})
