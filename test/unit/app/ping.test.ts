import { expect } from 'chai'
import type { Multiaddr } from '@multiformats/multiaddr'
import { createOperations } from '../../../node/app/start/operations.ts'
import type { Parts } from '../../../node/base/host/node-context.ts'
import { collect } from '../../helpers/collect.ts'
import { FAKE_PEER } from '../../helpers/api/fake-operations.ts'

describe('ping', () => {
  const pinged: string[] = []
  const services = { ping: { ping: async (peer: Multiaddr) => pinged.push(peer.toString()) } }
  const membership = { members: () => [{ peerId: FAKE_PEER, name: 'alpha-2' }] }
  const operations = createOperations(
    { network: { libp2p: { services } }, membership, content: {} } as unknown as Parts,
    [],
  )
  const ping = (target: string) => collect(operations.ping(target, 1, new AbortController().signal))

  it('takes a peer id, how it begins, a name or a multiaddr', async () => {
    for (const target of [FAKE_PEER, FAKE_PEER.slice(0, 12), 'alpha-2', '/ip4/127.0.0.1/tcp/1']) await ping(target)
    expect(pinged).to.deep.equal([FAKE_PEER, FAKE_PEER, FAKE_PEER, '/ip4/127.0.0.1/tcp/1'])
  })

  for (const [target, code] of [
    ['/bogus', 'E_ADDRESS_INVALID'],
    ['bogus', 'E_PEER_ID_INVALID'],
  ] as const)
    it(`refuses ${target}: ${code}`, async () => {
      expect(await ping(target).catch((error: unknown) => error)).to.have.property('code', code)
    })
})
