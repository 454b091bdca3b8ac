import { expect } from 'chai'
import { peerIdNamed } from '../../../node/mesh/membership/named-peer.ts'

const A = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'
const B = '12D3KooWBmZZcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'

describe('whom a person means', () => {
  const known = [
    { peerId: A, name: 'alpha' },
    { peerId: A, name: 'alpha' },
    { peerId: B, name: 'beta' },
  ]

  it('is told by name, peer id, or how that begins', () => {
    for (const text of ['alpha', A, A.slice(0, 11)]) expect(peerIdNamed(known, text), text).to.equal(A)
    for (const text of ['gamma', '12D3KooW', '']) expect(peerIdNamed(known, text), text).to.equal(undefined)
  })

  it('is asked for again where several are meant', () => {
    expect(() => peerIdNamed(known, A.slice(0, 10))).to.throw('2 nodes are called 12D3KooWBm')
    expect(() => peerIdNamed([...known, { peerId: B, name: 'alpha' }], 'alpha')).to.throw('2 nodes are called alpha')
  })
})
