import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { CellAdmin } from '../../../../node/mesh/cell/admin.ts'
import { issueRequest } from '../../../../node/mesh/cell/members/membership-queries.ts'
import { bytes, Replica } from '../../consensus/cell-state/cell.ts'
import { certify, identity, mesh, NOW } from '../../protocols/admission/fixtures.ts'

/** A cell that has given a certificate to a node, and is told to label and drain that node. */
async function commandsFor(role) {
  const [founded, joiner] = [await mesh(), await identity()]
  const [replica, issuer, proposed] = [new Replica(), founded.alpha.id, []]
  const join = (peerId) => replica.run({ type: 'member-join', peerId, incarnation: bytes(1) })
  join(issuer)
  const certificate = await certify(founded, founded.alpha, joiner, { role })
  const ticket = { issuer, nonce: bytes(2), uses: 1, expires: NOW }
  replica.run(issueRequest({ ticket, certificate, issuer, name: 'joiner' }))
  const commands = { submit: async ({ type }) => proposed.push(type) }
  const membership = { genesis: founded.genesis, self: { peerId: issuer, cell: 'alpha' } }
  const admin = new CellAdmin({ machine: replica, membership, running: () => ({ commands }) })
  const done = Promise.all([admin.setLabel(joiner.id, 'rack', 'r1'), admin.drain(joiner.id, true)])
  await setImmediate()
  return { proposed, done, join: () => join(joiner.id) }
}

describe('a command that names a node which the cell does not list', () => {
  it('is proposed once a new full node has joined', async () => {
    const { proposed, done, join } = await commandsFor('full')
    expect(proposed).to.deep.equal([])
    join()
    await done
    expect(proposed).to.have.members(['label-set', 'member-drain'])
  })

  it('does not wait for a light node, which never joins', async () => {
    expect((await commandsFor('light')).proposed).to.have.members(['node-label-set', 'member-drain'])
  })
})
