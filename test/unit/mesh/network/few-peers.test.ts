import type { GossipSubComponents } from '@libp2p/gossipsub'
import { expect } from 'chai'
import { AddressRanges } from '../../../../node/mesh/network/addresses/address-range.ts'
import { FewPeers, preferredBy, type FewPeersInit } from '../../../../node/mesh/network/peers/few-peers.ts'
import { offerToSites } from '../../../../node/mesh/network/patches/gossip-offers.ts'
import { gossipService } from '../../../../node/mesh/network/gossip/gossip.ts'

const CELL = { members: ['m1', 'm2', 'm3', 'm4', 'm5'], validators: ['m1', 'm2', 'm3', 'm4', 'm5'] }
const [FIRST, SECOND, THIRD] = preferredBy('site', CELL) as [string, string, string]

/** Runs one tick of a site with these peers, each with the protocol of its one stream. */
function tick(peers: Record<string, string>, { ageMs = 60_000, relays = [] as string[] } = {}) {
  const done = { closed: [] as string[], dialled: [] as string[] }
  const libp2p = {
    peerId: 'site',
    getPeers: () => Object.keys(peers),
    getConnections: (peer: string) => [{ timeline: { open: 0 }, streams: [{ protocol: peers[peer] }] }],
    hangUp: async (peer: string) => void done.closed.push(peer),
  } as unknown as FewPeersInit['libp2p']
  const dial = async (peer: string) => void done.dialled.push(peer)
  const few = new FewPeers({ libp2p, keepsEpochs: () => true, relays: () => relays, dial, now: () => ageMs })
  few.keepTo(CELL)
  few.tick()
  return done
}

describe('a light node of a large mesh', () => {
  const GOSSIP = '/meshsub/1.2.0'
  const peers = { stranger: GOSSIP, [THIRD]: '/kairos/sync/1.0.0', [SECOND]: GOSSIP, [FIRST]: GOSSIP }

  it('closes its idle connections except those to its two preferred full nodes', () => {
    expect(tick(peers)).to.deep.equal({ closed: ['stranger', THIRD], dialled: [] })
  })

  it('keeps a relay, a new connection and one that is at work', () => {
    expect(tick(peers, { relays: ['stranger'] }).closed).to.deep.equal([THIRD])
    expect(tick(peers, { ageMs: 1000 }).closed).to.deep.equal([])
    expect(tick({ ...peers, stranger: '/ipfs/bitswap/1.2.0' }).closed).to.deep.equal([THIRD])
  })

  it('keeps other full nodes while it dials the preferred ones', () => {
    expect(tick({ stranger: GOSSIP, [THIRD]: GOSSIP })).to.deep.equal({ closed: [], dialled: [FIRST, SECOND] })
  })

  it('prefers a validator first', () => {
    expect(preferredBy('site', { ...CELL, validators: [THIRD] }).slice(0, 2)).to.deep.equal([THIRD, FIRST])
  })

  it('chooses so that a thousand sites spread evenly', () => {
    const chosen = Array.from({ length: 1000 }, (_, at) => preferredBy(`site${at}`, CELL).slice(0, 2)).flat()
    for (const member of CELL.members) expect(chosen.filter((one) => one === member).length).to.be.within(340, 460)
  })
})

describe('a full node of a large mesh', () => {
  it('offers a message to every site that it does not forward it to, and to six other peers', () => {
    const components = { logger: { forComponent: () => () => undefined } } as unknown as GossipSubComponents
    const pubsub = gossipService({ topics: [], trusted: new AddressRanges([]), score: () => 0 })(components)
    const isSite = (peerId: string): boolean => peerId.startsWith('site')
    offerToSites(pubsub, isSite)
    const named = (kind: string, length: number) => Array.from({ length }, (_, at) => `${kind}${at}`)
    const inner = pubsub as unknown as { doEmitGossip(...args: unknown[]): void; gossip: Map<string, unknown> }
    inner.doEmitGossip('topic', new Set([...named('site', 200), ...named('full', 20)]), [Uint8Array.of(1)])
    const offered = [...inner.gossip.keys()]
    expect([offered.filter(isSite).length, offered.length]).to.deep.equal([200, 206])
  })
})
