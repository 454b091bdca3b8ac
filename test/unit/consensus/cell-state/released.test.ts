import { createHash } from 'node:crypto'
import { expect } from 'chai'
import { commandCodec, root } from '../../../../consensus/cell-state/index.ts'
import { COMMANDS } from '../../../helpers/cell/agreed-commands.ts'
import { bytes, commandOf, peer, Replica, type Body } from './cell.ts'
import { cidOf } from './pins.ts'

const [A, B, C, D] = ['A', 'B', 'C', 'D'].map(peer) as [string, string, string, string]
const ticket = { issuer: A, nonce: bytes(9), uses: 2, expires: 10_000 }

/** Every command that release 6a3f853 knows, and some that it refuses. */
const HISTORY: Body[] = [
  { type: 'noop' },
  ...[A, B, C].map((peerId) => ({ type: 'member-join', peerId, incarnation: bytes(1) }) as const),
  { type: 'member-promoted', raftId: 2 },
  { type: 'member-promoted', raftId: 3 },
  ...[B, C, D].map((subject, at) => {
    const issued = { subject, issuer: A, certificate: bytes(at, 99), name: `näme ${at}` }
    return { type: 'certificate-issue', ticket, ...issued } as const
  }),
  { type: 'label-set', peerId: A, key: 'domain', value: 'attic' },
  { type: 'label-set', peerId: B, key: 'rack', value: 'r12' },
  { type: 'label-set', peerId: B, key: 'rack', value: null },
  { type: 'space-set', peerId: A, freeBytes: 5_000, totalBytes: 9_000 },
  {
    type: 'pin-set',
    pins: [
      { cid: cidOf(1), owner: A, name: 'one', metadata: { team: 'garden' } },
      { cid: cidOf(2), owner: D, min: 1, max: 1, expires: 3_000, mode: 'direct', priority: 3 },
      { cid: cidOf(3), owner: B, max: -1, origins: ['/ip4/10.0.0.1/tcp/1'] },
    ],
  },
  { type: 'pin-set', pins: [{ cid: cidOf(4), owner: A, min: 9 }] },
  { type: 'pin-replace', from: cidOf(1), to: cidOf(5), keep: true, owner: C },
  { type: 'pin-move', cid: cidOf(5), revision: 16, add: [], drop: [C] },
  { type: 'pin-move', cid: cidOf(5), revision: 17, add: [], drop: [C] },
  { type: 'member-drain', peerId: C, on: true },
  { type: 'pins-expire', cids: [cidOf(2), cidOf(3)] },
  { type: 'pin-unset', cid: cidOf(3) },
  { type: 'epoch-attest', epoch: 7, t: [1, -2] },
  { type: 'epoch-attest', epoch: 6, t: null },
  { type: 'member-leaving', peerId: C, until: 70 },
  { type: 'member-remove', peerId: C, reason: 'left' },
  { type: 'certificate-revoke', peerId: B, by: A, reason: 'stolen' },
  { type: 'checkpoint', index: 3, root: new Uint8Array(36) },
]

it('the commands of release 6a3f853 are the same bytes, and lead to the same state and results', () => {
  const replica = new Replica()
  // The commands of features, such as keys and schemas, must not change the root of a cell that uses none of them.
  replica.table = COMMANDS
  const sent = createHash('sha256')
  const results = createHash('sha256')
  for (const [at, body] of HISTORY.entries()) {
    if (at === 4) replica.configure({ voters: [1, 2, 3] })
    const command = commandCodec.encode(
      commandOf(body, { id: `c${at}`, session: { client: 'c', opened: 0, sequence: at + 1 }, time: 200 * at }),
    )
    sent.update(command)
    const { result, changes } = replica.apply(command)
    results.update(JSON.stringify([result, changes.map(({ key }) => key)]))
  }
  expect(root(replica.tree).toString()).to.equal('bafyreicbab2j6ej5ip6j3zu6sb6thc44kshp6gfvv2p43wo4y5zh3q53i4')
  expect(sent.digest('hex')).to.equal('46ad43d53501461ee09186967c3f289f2b9989fb061dfd484c2450eb5d4ba34d')
  expect(results.digest('hex')).to.equal('ac0c3fd29dc46b011f8e976966dbd9c6655563fa1bd422b5ec91a1c10012e694')
})
