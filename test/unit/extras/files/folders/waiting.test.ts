import { expect } from 'chai'
import { waitingOf } from '../../../../../node/extras/files/folders/device/waiting.ts'
import { peerOf } from '../../../../../protocols/shared/peer-of-key.ts'

describe('a folder whose home cell does not answer', () => {
  it('waits for the desktop and not for a laptop, also before the dead connection has closed', () => {
    const [desk, bay] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)]
    const member = (peer: unknown) => ({
      name: String(peer) === String(peerOf(desk)) ? 'desk' : 'bay',
      cell: 'home',
      role: 'full',
    })
    const node = {
      chain: { state: { operators: [{ cell: 'home', members: [desk] }] } },
      network: { libp2p: { getPeers: () => [peerOf(desk), peerOf(bay)] }, status: () => ({}) },
      membership: { self: { peerId: 'ash', cell: 'home', role: 'full' }, member },
    }
    const waiting = waitingOf(
      node as never,
      { record: { id: '', cell: 'home' }, rivalHomes: new Set() },
      { state: 'failed', code: 'E_NO_QUORUM' } as never,
      ['bay'],
    )
    expect(waiting?.waitingFor).to.deep.equal(['desk'])
  })
})
