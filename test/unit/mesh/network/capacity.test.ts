import { multiaddr } from '@multiformats/multiaddr'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { createSchema } from '../../../../node/base/config/schema.ts'
import { connectionLimit, reservationLimit } from '../../../../node/mesh/network/connections/capacity.ts'
import { limitReservations, relayServer, releaseReservation } from '../../../../node/mesh/network/patches/relay.ts'
import { networkConfig } from '../../../../node/mesh/network/settings.ts'

const configOf = (network: object) => networkConfig(createSchema({}).type.parse({ network }))

describe('the limits of a full node whose cell has 1,000 sites', () => {
  it('grow from their defaults in a large mesh', () => {
    expect([false, true].map((isLarge) => connectionLimit(configOf({}), isLarge))).to.eql([1000, 2000])
    expect([false, true].map((isLarge) => reservationLimit(configOf({}).relay, isLarge))).to.eql([128, 2000])
  })

  it('stay as the operator has set them', () => {
    expect(connectionLimit(configOf({ max_connections: 300 }), true)).to.equal(300)
    expect(reservationLimit(configOf({ relay: { max_reservations: 10 } }).relay, true)).to.equal(10)
  })

  it('reach a relay that already runs', async () => {
    const create = await relayServer(configOf({ relay: { max_reservations: 1 } }).relay)
    const log = Object.assign(() => {}, { trace() {}, error() {} })
    const relay: any = create({
      logger: { forComponent: () => log },
      connectionGater: {},
      connectionManager: {},
    } as any)
    const peers = await Promise.all([0, 1].map(async () => peerIdFromPrivateKey(await generateKeyPair('Ed25519'))))
    const reserve = () => {
      for (const peer of peers) relay.reservationStore.reserve(peer, multiaddr('/ip4/127.0.0.1/tcp/1'))
      const { size } = relay.reservations
      for (const peer of peers) releaseReservation(relay, peer)
      return size
    }
    expect(reserve()).to.equal(1)
    limitReservations(relay, 2)
    expect(reserve()).to.equal(2)
  })
})
