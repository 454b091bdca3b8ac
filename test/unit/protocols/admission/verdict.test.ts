import { expect } from 'chai'
import { signatureOf } from '../../../../node/mesh/membership/roster/short-entry.ts'
import { judge } from '../../../../node/mesh/membership/verdict.ts'
import { certify, founderEntry, identity, mesh, NOW } from './fixtures.ts'

describe('admission: the verdict on a table of facts', () => {
  /** The founder of alpha judges a full node of its cell. A stranger is a node that no fact names. */
  let m, guest, chains, lineage
  before(async () => {
    const stranger = await identity()
    ;[m, guest] = [await mesh(), await identity()]
    chains = {
      invited: [await certify(m, m.alpha, guest, { rights: ['issue'] })],
      unrooted: [await certify(m, stranger, guest, { rights: ['issue'] })],
      foreign: [await certify(m, stranger, guest, { cell: 'beta' })],
      none: [],
    }
    lineage = [await certify(m, m.alpha, stranger)]
  })

  const listFacts = () => ({
    genesis: m.genesis,
    self: founderEntry(m.alpha, 'alpha'),
    ownChain: [],
    now: NOW,
    operators: ['alpha', 'beta'],
    isExpired: false,
    hasState: (cell) => cell === 'alpha',
    findEntry: (_, peerId) => (peerId === m.alpha.id ? { role: 'full', rights: [], status: 'active' } : undefined),
    isCommitted: () => false,
    mayHaveLost: () => false,
    isOperator: () => true,
    signersOf: (cell) => [m[cell].id],
    findCell: () => undefined,
    findAdmissionTime: () => undefined,
    isRevoked: () => false,
    findRevocationTime: () => undefined,
    isGranted: () => false,
    holdsFound: () => false,
    findLine: () => undefined,
    isAcceptedByCell: () => false,
    readReach: () => ({ onlineMs: 60_000, connected: [], leader: m.alpha.id }),
  })
  const entry = (chain, status, since = NOW) => ({
    findEntry: (_, peerId) =>
      peerId === guest.id ? { role: 'full', status, since, signature: signatureOf(chains[chain][0]) } : undefined,
  })
  const reach = (onlineMs, cell?) => ({
    readReach: () => ({ onlineMs, connected: cell ? [{ peerId: m[cell].id, cell }] : [], leader: undefined }),
  })
  const line = (cell) => ({ findLine: () => ({ cell, since: NOW }) })
  const revoked = { isRevoked: (peerId) => peerId === guest.id }
  const lostInviter = { findRevocationTime: () => 0 }
  const accepted = { isAcceptedByCell: () => true }

  for (const [when, chain, facts, wanted, claim] of [
    ['a founder has invited it', 'invited', {}, 'member certificate issue'],
    ['it has no certificate', 'none', {}, 'unproven E_CERT_MISSING'],
    ['its key is revoked', 'invited', revoked, 'revoked E_CERT_REVOKED'],
    ['it has left', 'invited', entry('invited', 'left'), 'left E_MEMBER_LEFT'],
    ['its inviter is revoked', 'invited', lostInviter, 'unproven E_CERT_REVOKED'],
    [
      'the cell has committed it before that',
      'invited',
      { ...lostInviter, isCommitted: () => true },
      'member certificate issue',
    ],
    ['its issuer is unknown', 'unrooted', {}, 'unproven E_CERT_NOT_FROM_GENESIS'],
    ['only the roster has its certificate', 'unrooted', entry('unrooted', 'active'), 'member certificate issue'],
    ['only the chain lists it', 'unrooted', { signersOf: () => [guest.id] }, 'member certificate'],
    ['it has just redeemed a ticket', 'invited', entry('invited', 'left'), 'member ticket issue', 'ticket'],
    ['its key was revoked during that', 'invited', revoked, 'revoked E_CERT_REVOKED', 'ticket'],
    ['a line names it', 'unrooted', line('alpha'), 'unchecked line'],
    ['a line names it for another cell', 'unrooted', line('beta'), 'unproven E_CERT_NOT_FROM_GENESIS'],
    ['a line names its revoked key', 'invited', { ...line('alpha'), ...revoked }, 'revoked E_CERT_REVOKED'],
    [
      'it has left after its line',
      'invited',
      { ...line('alpha'), ...entry('invited', 'left', NOW + 1) },
      'left E_MEMBER_LEFT',
    ],
    ['it had left before its line', 'invited', { ...line('alpha'), ...entry('invited', 'left') }, 'unchecked line'],
    ['the cell has accepted it for a silent operator', 'foreign', accepted, 'unchecked line'],
    [
      'a signer of that operator answers',
      'foreign',
      { ...accepted, ...reach(0, 'beta') },
      'unproven E_CERT_NOT_FROM_GENESIS',
    ],
    [
      'a third operator exists',
      'foreign',
      { ...accepted, operators: ['alpha', 'beta', 'gamma'] },
      'unproven E_CERT_NOT_FROM_GENESIS',
    ],
    ['it has a lineage, and nobody else answers', 'unrooted', reach(5000), 'unchecked lineage', 'lineage'],
    ['the others may still connect', 'unrooted', reach(4999), 'unproven E_CERT_NOT_FROM_GENESIS', 'lineage'],
    ['another operator answers', 'unrooted', reach(5000, 'beta'), 'unproven E_CERT_NOT_FROM_GENESIS', 'lineage'],
    ['this node leads its cell', 'unrooted', {}, 'unproven E_CERT_NOT_FROM_GENESIS', 'lineage'],
    [
      'this node was away for too long',
      'unrooted',
      { ...reach(5000), isExpired: true },
      'unproven E_CERT_NOT_FROM_GENESIS',
      'lineage',
    ],
    ['a restore may have lost it', 'unrooted', { mayHaveLost: () => true }, 'unchecked lineage', 'lineage'],
  ])
    it(`is "${wanted}" when ${when}`, () => {
      const shown = { lineage: claim === 'lineage' ? lineage : [], ...(claim === 'ticket' && { isRedeemed: true }) }
      const { kind, ground, member, error } = judge(
        { ...listFacts(), ...facts },
        { peer: guest.peerId, chain: chains[chain], answers: new Map(), ...shown },
      )
      expect([kind, ground ?? error.code, ...(member?.rights ?? [])].join(' ')).to.equal(wanted)
    })

  it('believes a signer that does not know the guest of a revoked inviter, and not an entry that it has learned', () => {
    const facts = {
      ...listFacts(),
      ...entry('invited', 'active'),
      hasState: () => false,
      findRevocationTime: () => NOW,
    }
    const ask = (told) => {
      const answers = new Map([
        [`alpha/${m.alpha.id}`, { status: 'revoked' }],
        [`alpha/${guest.id}`, told],
      ])
      return judge(facts, { peer: guest.peerId, chain: chains.invited, lineage: [], answers }).kind
    }
    expect([ask(undefined), ask(facts.findEntry('alpha', guest.id))]).to.eql(['unproven', 'member'])
  })

  it('lets a node that is cut off accept a new relay from a signer whose grant it has not learned', async () => {
    const [voter, stranger] = [await identity(), await identity()]
    const site = { ...listFacts(), ...reach(5000), hasState: () => false, signersOf: () => [voter.id] }
    const ask = async (issuer, grant, facts = {}) => {
      const chain = [await certify(m, issuer, guest, grant)]
      return judge({ ...site, ...facts }, { peer: guest.peerId, chain, lineage: [], answers: new Map() }).kind
    }
    const connected = [{ peerId: voter.id, cell: 'alpha' }]
    expect(await ask(voter, { role: 'relay' })).to.equal('unchecked')
    expect(await ask(voter, { role: 'light' })).to.equal('unproven')
    expect(await ask(stranger, { role: 'relay' })).to.equal('unproven')
    expect(await ask(voter, { role: 'relay' }, { readReach: () => ({ onlineMs: 5000, connected }) })).to.equal(
      'unproven',
    )
  })

  it('stops rather than admit a key that the facts call revoked in the meantime', () => {
    let looks = 0
    const facts = { ...listFacts(), isRevoked: () => looks++ > 0 }
    expect(() => judge(facts, { peer: guest.peerId, chain: chains.invited, lineage: [], answers: new Map() }))
      .to.throw('admit a revoked key')
      .with.property('code', 'E_INVARIANT')
  })
})
