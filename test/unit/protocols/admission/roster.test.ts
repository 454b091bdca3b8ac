import { expect } from 'chai'
import { checkReturn } from '../../../../node/mesh/membership/roster/departures.ts'
import { LearnedEntries, MAX_LEARNED } from '../../../../node/mesh/membership/roster/learned-entries.ts'
import { MeshRevocations } from '../../../../node/mesh/membership/roster/revocations.ts'
import { signatureOf } from '../../../../node/mesh/membership/roster/short-entry.ts'
import { strictKeyFrom } from '../../../../protocols/admission/index.ts'
import { until } from '../../../helpers/until.ts'
import { certify, codeThrownBy, helloOf, identity, membership, MemoryStore, mesh, NOW } from './fixtures.ts'

const entryOf = (certificate, change = {}) => {
  const { role, rights } = certificate
  return { role, rights, status: 'active', since: NOW, signature: signatureOf(certificate), ...change }
}

/** The founder of beta judges nodes of alpha and gamma. The signers of alpha are one, two and three. */
async function scene() {
  const m = await mesh()
  const [one, two, three, gamma, guest] = await Promise.all(Array.from({ length: 5 }, identity))
  const store = new MemoryStore()
  /** What each signer that is connected says, by peer id. */
  const says = new Map()
  const keys = (...nodes) => nodes.map(({ id }) => strictKeyFrom(id))
  const record = (change = {}) => ({
    time: NOW + 1,
    revoked: [],
    operators: [
      { cell: 'alpha', members: keys(one, two, three) },
      { cell: 'gamma', members: keys(gamma) },
    ],
    ...change,
  })
  const withoutFounder = record({ revoked: [{ subject: strictKeyFrom(m.alpha.id), cell: 'alpha' }] })
  const start = async (view = record(), init = {}) => {
    const beta = membership(m, m.beta, {
      store,
      asksPeers: true,
      revocations: await MeshRevocations.open(store),
      ...init,
    })
    if (view !== null) beta.noteRecord(view)
    beta.useNetwork({
      connected: () => [...says.keys()],
      askRoster: async (member) => {
        const { isProven = false, ...entries } = says.get(member)
        return { isProven, entries: new Map(Object.entries(entries)) }
      },
    })
    const verdict = (who, chain) => codeThrownBy(() => beta.host.admit(who.peerId, helloOf(m, { chain })))
    return { beta, verdict }
  }
  return { m, one, two, gamma, guest, says, record, withoutFounder, start }
}

describe('admission: the roster of another cell', () => {
  it('vouches for the joiner of a revoked issuer by a proof or a majority, but not by one member', async () => {
    for (const ground of ['proof', 'majority']) {
      const { m, one, two, guest, says, withoutFounder, start } = await scene()
      const chain = [await certify(m, m.alpha, guest)]
      const { verdict } = await start(withoutFounder)
      says.set(one.id, { [guest.id]: entryOf(chain[0]) })
      expect(await verdict(guest, chain)).to.equal('E_CERT_REVOKED')
      says.set(two.id, { [guest.id]: entryOf(chain[0]), isProven: ground === 'proof' })
      if (ground === 'proof') says.delete(one.id)
      expect(await verdict(guest, chain)).to.equal('none')
      says.clear()
      const restarted = await start(withoutFounder)
      expect(await restarted.verdict(guest, chain)).to.equal('none')
      const forged = [await certify(m, m.alpha, guest, { rights: ['issue'] })]
      expect(await restarted.verdict(guest, forged)).to.equal('E_CERT_REVOKED')
    }
  })

  it('refuses a node that has left, also on an older word and after a restart, until it has a new certificate', async () => {
    const { m, one, guest, says, start } = await scene()
    const chain = [await certify(m, m.alpha, guest)]
    const { beta, verdict } = await start()
    expect(await verdict(guest, chain)).to.equal('none')
    says.set(one.id, { [guest.id]: entryOf(chain[0], { status: 'left', since: NOW + 5 }) })
    expect(await codeThrownBy(() => beta.review(guest.peerId, 'alpha'))).to.equal('E_MEMBER_LEFT')
    says.set(one.id, { [guest.id]: entryOf(chain[0]) })
    expect(await verdict(guest, chain)).to.equal('E_MEMBER_LEFT')
    says.clear()
    const restarted = await start()
    expect(await restarted.verdict(guest, chain)).to.equal('E_MEMBER_LEFT')
    const again = [
      await certify(m, m.alpha, one, { rights: ['issue'] }),
      await certify(m, one, guest, { issued: NOW + 9 }),
    ]
    expect(await restarted.verdict(guest, again)).to.equal('none')
  })

  it('gives `found` only to a cell that holds it, and never for the cell of an operator', async () => {
    const { m, gamma, guest, says, record, start } = await scene()
    says.set(gamma.id, { [gamma.id]: { role: 'full', rights: ['issue', 'found'], status: 'active', since: NOW } })
    const { beta, verdict } = await start()
    const founds = async (cell) => verdict(guest, [await certify(m, gamma, guest, { cell, rights: ['issue'] })])
    expect(await founds('delta')).to.equal('E_CERT_NOT_FROM_GENESIS')
    beta.noteRecord(record({ resolutions: [{ name: 'found.gamma' }] }))
    expect(await founds('delta')).to.equal('none')
    for (const cell of ['alpha', 'beta']) expect(await founds(cell)).to.equal('E_CERT_NOT_FROM_GENESIS')
  })

  it('decides who belongs to a later operator, whatever a holder of `found` has signed', async () => {
    const { m, gamma, guest, two, says, record, start } = await scene()
    const first = (who, issued = NOW) => certify(m, m.alpha, who, { cell: 'gamma', rights: ['issue'], issued })
    const [intruder, own] = [
      [await first(guest)],
      [await first(gamma), await certify(m, gamma, two, { cell: 'gamma' })],
    ]
    const { beta, verdict } = await start()
    expect(await verdict(guest, intruder)).to.equal('none')
    says.set(gamma.id, {})
    expect(await codeThrownBy(() => beta.review(guest.peerId, 'gamma'))).to.equal('E_CERT_CROSSES_CELLS')
    expect(await verdict(guest, intruder)).to.equal('E_CERT_CROSSES_CELLS')
    expect(await verdict(two, own)).to.equal('none')
    says.set(gamma.id, { [guest.id]: entryOf(intruder[0]) })
    expect(await verdict(guest, intruder)).to.equal('none')

    says.set(gamma.id, {})
    const witness = await start(record({ height: 1, operators: record().operators.slice(0, 1) }), {
      store: new MemoryStore(),
    })
    witness.beta.noteRecord(record({ height: 2 }))
    expect(await witness.verdict(guest, intruder), 'invited before the vote').to.equal('none')
    expect(await witness.verdict(guest, [await first(guest, NOW + 2)])).to.equal('E_CERT_CROSSES_CELLS')
  })

  it('is the only one that revokes its nodes, whatever this cell has committed', async () => {
    const { m, start } = await scene()
    const { beta, verdict } = await start()
    beta.verifier.roster = { hasState: true, isRevoked: () => true, entry: () => undefined }
    expect(await verdict(m.alpha, [])).to.equal('none')
  })

  it('takes a founder back only by a certificate of its own cell', async () => {
    const { m, one, gamma, says, start } = await scene()
    says.set(one.id, { [m.alpha.id]: { role: 'full', rights: [], status: 'left', since: NOW } })
    const { verdict } = await start()
    const again = (issuer, body) => certify(m, issuer, m.alpha, { issued: NOW + 9, ...body })
    expect(await verdict(m.alpha, [await again(gamma, { cell: 'gamma' })])).to.equal('E_MEMBER_LEFT')
    expect(await verdict(m.alpha, [await again(one)])).to.equal('none')
  })

  it('refuses a node that has left on each of many handshakes at once', async () => {
    const { m, one, guest, says, start } = await scene()
    const chain = [await certify(m, m.alpha, guest)]
    says.set(one.id, { [guest.id]: entryOf(chain[0], { status: 'left' }) })
    const { verdict } = await start()
    const verdicts = await Promise.all(Array.from({ length: 12 }, () => verdict(guest, chain)))
    expect([...new Set(verdicts)]).to.deep.equal(['E_MEMBER_LEFT'])
  })

  it('refuses a new cell that a node has invited after it left, but not before', async () => {
    const { m, one, guest, says, start } = await scene()
    says.set(one.id, { [m.alpha.id]: { role: 'full', rights: ['issue', 'found'], status: 'left', since: NOW + 5 } })
    const { verdict } = await start()
    const invited = async (issued) => verdict(guest, [await certify(m, m.alpha, guest, { cell: 'delta', issued })])
    expect([await invited(NOW), await invited(NOW + 9)]).to.deep.equal(['none', 'E_MEMBER_LEFT'])
  })

  it('remembers a sleeper that it has met, when its inviter is revoked and nobody answers', async () => {
    const { m, one, guest, says, withoutFounder, start } = await scene()
    const chain = [await certify(m, m.alpha, guest)]
    says.set(one.id, { [guest.id]: entryOf(chain[0]), isProven: true })
    const { beta, verdict } = await start()
    await verdict(guest, chain)
    await until(() => beta.verifier.findEntry('alpha', guest.id) !== undefined)
    says.clear()
    expect(await (await start(withoutFounder)).verdict(guest, chain)).to.equal('none')
  })

  it('outweighs the date of a light node’s certificate from a revoked issuer, also for a connected node', async () => {
    const { m, one, guest, says, withoutFounder, start } = await scene()
    const chain = [await certify(m, m.alpha, guest, { role: 'light' })]
    const { beta, verdict } = await start(withoutFounder)
    expect([await verdict(guest, chain), beta.isUnchecked(guest.id)]).to.deep.equal(['none', true])
    const founder = { [m.alpha.id]: { role: 'full', rights: [], status: 'revoked', since: NOW + 1 } }
    says.set(one.id, founder)
    expect(await codeThrownBy(() => beta.review(guest.peerId, 'alpha'))).to.equal('E_CERT_REVOKED')
    says.set(one.id, { ...founder, [guest.id]: entryOf(chain[0]) })
    expect(await verdict(guest, chain)).to.equal('none')
  })

  it('applies a revocation that comes between the verdict on a peer and the end of its handshake', async () => {
    const { m, one, guest, says, withoutFounder, start } = await scene()
    const { beta, verdict } = await start()
    expect(await verdict(guest, [await certify(m, m.alpha, guest, { role: 'light' })])).to.equal('none')
    expect(await verdict(m.alpha, [])).to.equal('none')
    const reviews = () =>
      Promise.all([guest, m.alpha].map(({ peerId }) => codeThrownBy(() => beta.reviewNewcomer(peerId))))
    says.set(one.id, { [m.alpha.id]: { role: 'full', rights: [], status: 'revoked', since: NOW + 1 } })
    expect(await reviews()).to.deep.equal(['none', 'none'])
    beta.noteRecord(withoutFounder)
    expect(await reviews()).to.deep.equal(['E_CERT_REVOKED', 'E_CERT_REVOKED'])
  })

  it('gives way to a carried line only for the named cell, with a limit until the vote, and never for a revoked key', async () => {
    const { m, guest, withoutFounder, start } = await scene()
    const chain = [await certify(m, guest, guest)]
    const { carried } = (await start(withoutFounder)).beta.verifier
    for (const { id } of [guest, m.alpha]) await carried.add({ peerId: id, cell: 'alpha', addresses: [], since: 0 })
    const { beta, verdict } = await start(withoutFounder)
    expect(await verdict(m.alpha, [])).to.equal('E_CERT_REVOKED')
    expect(await verdict(guest, [await certify(m, guest, guest, { cell: 'beta' })])).to.equal('E_CERT_NOT_FROM_GENESIS')
    expect([await verdict(guest, chain), beta.awaitsVote(guest.id)]).to.deep.equal(['none', true])
    beta.noteRecord({ ...withoutFounder, operators: [{ cell: 'alpha', members: [strictKeyFrom(guest.id)] }] })
    expect([await verdict(guest, chain), beta.awaitsVote(guest.id)]).to.deep.equal(['none', false])
    expect(beta.verifier.carried.all).to.deep.equal([])
  })

  it('lets a key that the cell has accepted choose none of several other operators', async () => {
    const { m, guest, withoutFounder, start } = await scene()
    const chain = [await certify(m, guest, guest)]
    const { beta, verdict } = await start(withoutFounder)
    const list = (...cells) =>
      beta.noteRecord({ ...withoutFounder, operators: cells.map((cell) => ({ cell, members: [] })) })
    beta.verifier.isAcceptedByCell = () => true
    list('alpha', 'beta', 'gamma')
    expect(await verdict(guest, chain)).to.equal('E_CERT_NOT_FROM_GENESIS')
    list('alpha', 'beta')
    expect(await verdict(guest, chain)).to.equal('none')
  })

  it('decides nothing before the chain is loaded', async () => {
    const { m, guest, withoutFounder, start } = await scene()
    const chain = [await certify(m, m.alpha, guest)]
    await start(withoutFounder)
    const { beta, verdict } = await start(null, { loadsChain: true })
    const waiting = verdict(guest, chain)
    await new Promise(setImmediate)
    beta.noteRecord(withoutFounder)
    expect(await waiting).to.equal('E_CERT_REVOKED')
  })

  it('is kept up to a limit, and is asked at a limited rate', async () => {
    const store = { get: async () => undefined, put: async () => undefined }
    const learned = new LearnedEntries({ store, self: '', signersOf: () => ['signer'], isRevoked: () => false })
    const left = { role: 'full', rights: [], status: 'left', since: 1 }
    let asked = 0
    const network = { connected: () => ['signer'], askRoster: async () => (asked++, { entries: new Map() }) }
    await Promise.all(Array.from({ length: 500 }, () => learned.confirm(network, 'alpha', 'stranger')))
    expect(asked).to.be.within(1, 100)
    const entries = new Map(Array.from({ length: MAX_LEARNED + 1 }, (_, n) => [String(n), left]))
    await learned.check({ ...network, askRoster: async () => ({ entries }) }, 'alpha', ['0'])
    expect(['0', '1'].map((peerId) => learned.get('alpha', peerId)?.status)).to.deep.equal([undefined, 'left'])
  })
})

describe('admission: the roster of a restored cell', () => {
  it('adopts the lost certificate of a member, but none that another cell’s founder shows', async () => {
    const { m, guest, start } = await scene()
    const { beta, verdict } = await start()
    const adopted = []
    const adopt = ({ subject }) => adopted.push(subject)
    beta.verifier.roster = {
      hasState: true,
      isRevoked: () => false,
      isUnconfirmed: () => false,
      entry() {},
      mayHaveLost: () => true,
      adopt,
    }
    await verdict(m.alpha, [await certify(m, m.alpha, guest, { cell: 'beta', rights: ['issue'] })])
    expect(adopted).to.deep.equal([])
    await verdict(guest, [await certify(m, m.beta, guest, { cell: 'beta' })])
    expect(adopted).to.deep.equal([guest.id])
  })
})

describe('admission: the lineage of a full node', () => {
  /** A light node of alpha knows only the founder, which admitted b, which admitted c, and so on. */
  async function returning(view = {}, length = 7) {
    const m = await mesh()
    const [self, ...heirs] = await Promise.all(Array.from({ length: length + 1 }, identity))
    const links = await Promise.all(heirs.map((heir, at) => certify(m, heirs[at - 1] ?? m.alpha, heir)))
    const store = new MemoryStore()
    const chain = [await certify(m, m.alpha, self, { role: 'light' })]
    const node = membership(m, self, { chain, store, revocations: await MeshRevocations.open(store) })
    const operators = [{ cell: 'alpha', members: [strictKeyFrom(m.alpha.id)] }]
    node.noteRecord({ time: NOW, revoked: [], operators, policy: { trustingMs: 1000 }, ...view })
    node.verifier.readReach = () => ({ onlineMs: 60_000, connected: [] })
    const verdict = (lineage = links.slice(0, -1)) =>
      codeThrownBy(() => node.host.admit(heirs.at(-1).peerId, helloOf(m, { chain: links.slice(-1), lineage })))
    return { m, node, heirs, links, verdict }
  }

  it('counts only while the node reaches no member that it knows', async () => {
    const { m, node, verdict } = await returning()
    expect(await verdict()).to.equal('none')
    node.verifier.readReach = () => ({ onlineMs: 60_000, connected: [{ peerId: m.alpha.id, cell: 'alpha' }] })
    expect(await verdict()).to.equal('E_CERT_NOT_FROM_GENESIS')
  })

  it('does not count with a gap, a forged link, a light node or a revoked node in it', async () => {
    const { m, node, heirs, links, verdict } = await returning()
    const whole = links.slice(0, -1)
    const light = await certify(m, heirs[1], heirs[2], { role: 'light' })
    for (const lineage of [
      whole.slice(1),
      whole.toSpliced(2, 1),
      whole.with(2, { ...whole[2], name: 'x' }),
      whole.with(2, light),
    ])
      expect(await verdict(lineage)).to.equal('E_CERT_NOT_FROM_GENESIS')
    node.revocations.add([{ peerId: heirs[2].id, cell: 'alpha', time: NOW }])
    expect(await verdict()).to.equal('E_CERT_NOT_FROM_GENESIS')
  })

  it('does not count beyond the trusting period, and doctor then says so', async () => {
    const { node, verdict } = await returning({ time: NOW - 1001 })
    expect(await verdict()).to.equal('E_CERT_NOT_FROM_GENESIS')
    expect(checkReturn({ membership: node })[0]).to.include({ ok: false, isDiagnosed: true })
  })
})
