import { expect } from 'chai'
import { ticketIn } from '../../../node/mesh/membership/invitation.ts'

describe('a ticket that was pasted', () => {
  const ticket = `kairos1${'abcdefgh234567'.repeat(9)}`

  it('outlives the line breaks, quotes and marks of a mail, and may be the document that `invite --json` prints', () => {
    const broken = ticket.replace(/.{60}/g, '$&\n> ')
    const printable = ticket.replace(/.{75}/g, '$&=\r\n')
    for (const pasted of [
      ticket,
      broken,
      printable,
      ticket.toUpperCase(),
      `“${broken}”`,
      `\`${ticket}\`.`,
      JSON.stringify({ ticket, uses: 1 }, null, 2),
    ])
      expect(ticketIn(pasted), pasted).to.equal(ticket)
  })

  it('stays as it is where there is none, to be refused', () => {
    expect(ticketIn('not a ticket')).to.equal('not a ticket')
  })
})
