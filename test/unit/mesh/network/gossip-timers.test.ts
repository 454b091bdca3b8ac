import { once } from 'node:events'
import type { GossipSub } from '@libp2p/gossipsub'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { identify } from '@libp2p/identify'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { AddressRanges } from '../../../../node/mesh/network/address-range.ts'
import { gossipService } from '../../../../node/mesh/network/gossip.ts'

describe('the timers of gossip', () => {
  it('decay the scores with each heartbeat, whose phase can be set', async () => {
    const pubsub = gossipService({ topics: [], trusted: new AddressRanges([]), score: () => 0 })
    const privateKey = await generateKeyPair('Ed25519')
    const node = await createLibp2p({ privateKey, services: { identify: identify(), pubsub } })
    try {
      const inner = node.services.pubsub as GossipSub & Record<string, any>
      let decays = 0
      inner.score.background = () => decays++
      await once(inner as never, 'gossipsub:heartbeat')
      expect([decays, inner.score._backgroundInterval._destroyed]).to.deep.equal([1, true])
      const read = new Promise((resolve) =>
        Object.defineProperty(inner.status, 'hearbeatStartMs', { get: () => (resolve(true), 0) }),
      )
      expect(await read, 'the library times its heartbeat by this field').to.equal(true)
    } finally {
      await node.stop()
    }
  })
})
