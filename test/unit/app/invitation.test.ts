import { expect } from 'chai'
import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { ticketIn } from '../../../node/mesh/membership/invitation.ts'
import { parseLimit } from '../../../node/mesh/membership/limits.ts'
import { previewOf } from '../../../node/mesh/membership/preview.ts'
import { formatLink, formatTicket, issueTicket } from '../../../protocols/admission/index.ts'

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

describe('a link', () => {
  const paths = resolvePaths({ path: join(tmpdir(), 'kairos-no-such-node') })
  const label = {
    inviter: 'ada',
    mesh: 'home',
    folder: { id: 'ab'.repeat(32), name: 'fotos-ä', as: 'reader' },
  } as const
  const invitation = async () => {
    const key = await generateKeyPair('Ed25519')
    const terms = { mesh: 'b'.repeat(59), issuer: key.publicKey.toString(), cell: 'alpha', expires: 2000, uses: 1 }
    const rest = { role: 'light' as const, rights: [], nonce: new Uint8Array(16), addresses: [], chain: [] }
    const ticket = formatTicket(await issueTicket(key, { ...terms, ...rest }))
    return { ticket, peerId: terms.issuer, link: await formatLink(key, ticket, label) }
  }

  it('shows who invites and to what, also after a mail has wrapped it', async () => {
    const { link, ticket, peerId } = await invitation()
    expect(ticketIn(link)).to.equal(ticket)
    const preview = await previewOf(`<${link.replace(/.{60}/g, '$&\n> ')}>`, paths, 1000)
    expect(preview).to.deep.include({ inviter: { peerId, name: 'ada' }, meshName: 'home', folder: label.folder })
    expect(await previewOf(ticket, paths, 1000)).to.deep.include({ inviter: { peerId, name: null }, folder: null })
  })

  it('is refused when it is cut, has the label of another link, or has expired', async () => {
    const [{ link, ticket }, other] = [await invitation(), await invitation()]
    for (const bad of [link.slice(0, 100), link.slice(0, -1), other.link.replace(other.ticket, ticket)])
      await assert.rejects(previewOf(bad, paths, 1000), { code: 'E_TICKET_ALTERED' })
    await assert.rejects(previewOf(link, paths, 2000), { code: 'E_TICKET_EXPIRED' })
  })

  it('keeps the rights that name its folder beside the right for all folders', () => {
    expect(parseLimit('light', ['folder.sync:ab', 'folder.sync'])).to.deep.equal(['folder.sync', 'folder.sync:ab'])
  })
})
