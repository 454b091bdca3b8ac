import { streamPair } from '@libp2p/utils'
import { expect } from 'chai'
import { messageCodec } from '../../../../protocols/admission/codec.ts'
import { MAX_BYTES_FROM_JOINER, MAX_BYTES_TO_JOINER } from '../../../../protocols/admission/constants.ts'
import { forwardJoiner } from '../../../../protocols/admission/forward.ts'
import { MessageChannel } from '../../../../protocols/admission/message-channel.ts'
import { JOINER_RATES, JoinerRelay, MAX_JOINERS } from '../../../../node/mesh/membership/joiner-relay.ts'
import { encode } from '../../../../protocols/shared/dag-cbor.ts'
import { isPassSigned, issuePass, parseTicket, passOf, routesOf } from '../../../../protocols/admission/index.ts'
import { codeThrownBy, identity, membership, mesh, NOW } from './fixtures.ts'

describe('the pass in a ticket', () => {
  it('comes only with a circuit address, ends with the ticket, and holds none of its secrets', async () => {
    const m = await mesh()
    const issuer = membership(m, m.alpha)
    const ticketAt = async (...addresses) => parseTicket((await issuer.invite({ role: 'light', addresses })).ticket)
    const direct = '/ip4/192.0.2.1/tcp/1'
    const [member, circuit] = [`${direct}/p2p/${m.beta.id}`, `${direct}/p2p/${m.beta.id}/p2p-circuit`]
    expect(passOf(await ticketAt(direct, member))).to.equal(undefined)
    const ticket = await ticketAt(direct, member, circuit)
    expect(routesOf(ticket)).to.deep.equal([`${direct}/p2p/${m.alpha.id}`, member, `${circuit}/p2p/${m.alpha.id}`])
    const pass = passOf(ticket)
    expect(isPassSigned(pass)).to.equal(true)
    expect(pass.expires).to.equal(ticket.expires)
    const bytes = Buffer.from(encode(pass))
    expect([ticket.nonce, ticket.signature].some((secret) => bytes.includes(secret))).to.equal(false)
  })
})

describe('a relay that is shown a pass', () => {
  async function scene(cells = ['alpha', 'beta']) {
    const members = new Map()
    const add = async (cell, role = 'full', rights = []) => {
      const one = await identity()
      members.set(one.id, { peerId: one.id, cell, role, rights })
      return one
    }
    const issuers = await Promise.all(cells.map((cell) => add(cell, 'full', ['issue'])))
    const state = { now: NOW, direct: true, streams: [] }
    const newStream = async () => state.streams[state.streams.push(new EventTarget()) - 1]
    const relay = new JoinerRelay({
      libp2p: { getConnections: () => [{ direct: state.direct, status: 'open', newStream }] },
      membership: { meshId: 'mesh', member: (peerId) => members.get(peerId) },
      now: () => state.now,
    })
    const answer = async (issuer, to = issuer, terms = {}) => {
      const pass = await issuePass(issuer.key, { mesh: 'mesh', issuer: issuer.id, expires: NOW + 60_000, ...terms })
      return codeThrownBy(() => relay.forward({ pass, to: to.id }, new AbortController().signal))
    }
    const closeAll = () => state.streams.splice(0).forEach((stream) => stream.dispatchEvent(new Event('close')))
    return { members, add, issuers, state, answer, closeAll }
  }

  it('forwards only to full nodes of the issuer’s cell that are directly connected', async () => {
    const { add, issuers, state, answer } = await scene()
    const [alpha, beta] = issuers
    expect(await answer(alpha, await add('alpha'))).to.equal('none')
    for (const to of [beta, await add('alpha', 'light'), await identity(), { id: '/ip4/192.0.2.1/tcp/22' }])
      expect(await answer(alpha, to)).to.equal('E_PASS_NO_ROUTE')
    state.direct = false
    expect(await answer(alpha)).to.equal('E_PASS_NO_ROUTE')
    expect(state.streams).to.have.length(1)
  })

  it('refuses passes of another mesh, of members that are not full nodes or are gone, and passes that last too long', async () => {
    const { members, add, issuers, answer } = await scene()
    const [alpha, beta] = issuers
    expect(await answer(alpha, alpha, { mesh: 'other' })).to.equal('E_PASS_INVALID')
    expect(await answer(alpha, alpha, { expires: NOW + 40 * 86_400_000 })).to.equal('E_PASS_INVALID')
    expect(await answer(await add('alpha', 'light'), alpha)).to.equal('E_PASS_INVALID')
    members.delete(beta.id)
    expect(await answer(beta)).to.equal('E_PASS_INVALID')
  })

  it('limits the joiners of a pass, of a cell and of the relay, and frees the place of a joiner who has left', async () => {
    const { issuers, state, answer, closeAll } = await scene(['a', 'b', 'c', 'd', 'e'])
    for (let count = 0; count <= MAX_JOINERS.pass; count++) await answer(issuers[0])
    expect(state.streams).to.have.length(MAX_JOINERS.pass)
    for (const [index, issuer] of issuers.entries()) {
      for (let count = 0; count <= MAX_JOINERS.cell; count++) await answer(issuer, issuer, { expires: NOW + 1 + count })
      expect(state.streams).to.have.length(Math.min((index + 1) * MAX_JOINERS.cell, MAX_JOINERS.all))
    }
    expect(await answer(issuers[4])).to.equal('E_PASS_BUSY')
    closeAll()
    expect(await answer(issuers[4])).to.equal('none')
  })

  it('limits how often one pass is used', async () => {
    const { issuers, state, answer, closeAll } = await scene()
    for (let count = 0; count < JOINER_RATES.pass.burst; count++) {
      expect(await answer(issuers[0])).to.equal('none')
      closeAll()
    }
    expect(await answer(issuers[0])).to.equal('E_PASS_BUSY')
    state.now += 1000 / JOINER_RATES.pass.ratePerSecond
    expect(await answer(issuers[0])).to.equal('none')
  })
})

describe('a relay that forwards a joiner', () => {
  async function forwarding(signal = new AbortController().signal) {
    const [[guest, fromGuest], [toMember, member]] = await Promise.all([streamPair(), streamPair()])
    const line = new MessageChannel(fromGuest, messageCodec, signal)
    const ended = forwardJoiner(line, { forward: async () => toMember }, {}).catch(() => [
      fromGuest.status,
      toMember.status,
    ])
    const atGuest = new MessageChannel(guest, messageCodec, signal)
    expect(await atGuest.receive()).to.deep.equal({ accepted: true })
    return { guest: atGuest.release(), member, ended }
  }

  for (const [from, to, maxBytes] of [
    ['guest', 'member', MAX_BYTES_FROM_JOINER],
    ['member', 'guest', MAX_BYTES_TO_JOINER],
  ]) {
    it(`carries ${maxBytes} bytes from the ${from}, and cuts both ends at one more`, async () => {
      const ends = await forwarding()
      let received = 0
      ends[to].addEventListener('message', ({ data }) => {
        received += data.byteLength
        if (received === maxBytes) ends[from].send(new Uint8Array(1))
      })
      ends[from].send(new Uint8Array(maxBytes))
      expect(await ends.ended).to.deep.equal(['aborted', 'aborted'])
      expect(received).to.equal(maxBytes)
    })
  }

  it('cuts both ends when the time of the handshake is over', async () => {
    const time = new AbortController()
    const { ended } = await forwarding(time.signal)
    time.abort()
    expect(await ended).to.deep.equal(['aborted', 'aborted'])
  })
})
