import { expect } from 'chai'
import { findTicket, listTickets, REDEMPTION_GRACE_MS } from '../../../../consensus/cell-state/index.ts'
import { COMMANDS } from '../../../helpers/cell/agreed-commands.ts'
import { IssuedTickets } from '../../../../node/mesh/membership/tickets/issued-tickets.ts'
import { bytes, peer, Replica } from '../../consensus/cell-state/cell.ts'

describe('the list of the tickets that a node has made', () => {
  it('gives up expired tickets, then closed ones, and says until when it lacks an open one', async () => {
    const values = new Map()
    const store = { get: async (key) => values.get(key), put: async (key, value) => void values.set(key, value) }
    const add = (number: number, expires: number, now: number) =>
      new IssuedTickets(store, 2).add(
        { nonce: bytes(number), role: 'light', cell: 'home', uses: 1, expires },
        now,
        ({ nonce }) => nonce[0] !== 2,
      )
    const kept = async () => {
      const { tickets, unlistedUntil } = await new IssuedTickets(store).read()
      return [tickets.map(({ nonce }) => nonce[0]), unlistedUntil]
    }
    await add(1, 10, 0)
    await add(2, 90, 0)
    await add(3, 50, 10)
    expect(await kept()).to.deep.equal([[2, 3], 0])
    await add(4, 60, 10)
    expect(await kept()).to.deep.equal([[3, 4], 0])
    await add(5, 70, 10)
    expect(await kept()).to.deep.equal([[4, 5], 50])
  })
})

describe('a ticket that the cell has voided', () => {
  it('admits nobody new, answers an earlier joiner again, and is forgotten after its end', () => {
    const replica = new Replica()
    replica.table = COMMANDS
    let sequence = 0
    const apply = (body, time = 1000) => {
      const head = { v: COMMANDS.versionOf(body.type), id: `c${++sequence}`, time }
      return replica.apply(COMMANDS.codec.encode({ ...body, ...head, session: { client: 'c', opened: 0, sequence } }))
        .result
    }
    const ticket = { issuer: peer('A'), nonce: bytes(9), uses: 5, expires: 10_000 }
    const redeem = (name: string) =>
      apply({ type: 'certificate-issue', ticket, subject: peer(name), issuer: peer('A'), certificate: bytes(1), name })
    expect(redeem('B').ok).to.equal(true)
    expect(apply({ type: 'ticket-void', nonce: ticket.nonce, expires: ticket.expires }).ok).to.equal(true)
    expect([redeem('B').ok, redeem('C').code]).to.deep.equal([true, 'E_TICKET_USED'])
    expect(findTicket(replica.tree, ticket.nonce)).to.include({ used: 1, uses: 0 })
    apply({ type: 'ticket-void', nonce: bytes(8), expires: 2 * REDEMPTION_GRACE_MS }, 10_000 + REDEMPTION_GRACE_MS)
    expect([...listTickets(replica.tree)].map(({ nonce }) => nonce[0])).to.deep.equal([8])
  })
})
