import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { enforceLimits } from '../../../node/app/library/helia/pubsub.ts'

const [member, limited, revoked, unknown] = await Promise.all(
  [0, 1, 2, 3].map(async () => peerIdFromPrivateKey(await generateKeyPair('Ed25519'))),
)

describe('the messages of applications that a neighbour passes on', () => {
  function countTaken(carrier, author, topic, { count = 1, bytes = 1 } = {}) {
    const limitOf = (peer) => (peer.equals(limited) ? ['libp2p.use:/shop/'] : undefined)
    const router = { handleReceivedRpc: (_peer, { messages }) => messages.length }
    enforceLimits(router, {
      limitOf,
      member: (peer) => (peer.equals(member) || peer.equals(limited) ? { allow: limitOf(peer) } : undefined),
      isRevoked: (peer) => revoked.equals(peer),
    })
    const message = { topic, from: author.toMultihash().bytes, data: new Uint8Array(bytes) }
    return router.handleReceivedRpc(carrier, {
      subscriptions: [],
      messages: Array.from({ length: count }, () => message),
    })
  }

  it('need the rights of both the neighbour and the author', () => {
    const taken = (carrier, topic) => [member, limited, revoked, unknown].map((one) => countTaken(carrier, one, topic))
    expect(taken(member, '/shop/a')).to.eql([1, 1, 0, 1])
    expect(taken(member, '/bank/a')).to.eql([1, 0, 0, 1])
    expect(taken(limited, '/shop/a')).to.eql([1, 1, 0, 0])
    expect(taken(limited, '/bank/a')).to.eql([0, 0, 0, 0])
  })

  it('are dropped beyond their size and rate', () => {
    expect(countTaken(member, member, 'a', { bytes: 1_048_577 })).to.equal(0)
    expect(countTaken(member, member, 'a', { bytes: 1_048_576, count: 200 })).to.be.within(32, 100)
  })
})
