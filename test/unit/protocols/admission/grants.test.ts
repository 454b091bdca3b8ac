import { expect } from 'chai'
import type { MeshView } from '../../../../node/mesh/membership/roster/revocations.ts'
import { MeshRevocations } from '../../../../node/mesh/membership/roster/revocations.ts'
import { strictKeyFrom, type Certificate } from '../../../../protocols/admission/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import {
  certify,
  codeThrownBy,
  helloOf,
  identity,
  membership,
  MemoryStore,
  mesh,
  NOW,
  type Identity,
} from './fixtures.ts'

/** The founder of beta judges nodes of alpha, whose members on the chain are one, two and three. */
async function scene(store = new MemoryStore()) {
  const m = await mesh()
  const [one, two, three, guest] = await Promise.all([identity(), identity(), identity(), identity()])
  const answers = new Map<string, string[]>()
  const asked: string[] = []
  const record = (members: Identity[], revoked: Identity[] = []) =>
    ({
      time: NOW + 1,
      revoked: revoked.map(({ id }) => ({ subject: strictKeyFrom(id), cell: 'alpha', height: 1 })),
      operators: [{ cell: 'alpha', members: members.map(({ id }) => strictKeyFrom(id)) }],
    }) as unknown as MeshView
  const start = async () => {
    const beta = membership(m, m.beta, { store, asksPeers: true, revocations: await MeshRevocations.open(store) })
    beta.noteRecord(record([one, two, three]))
    beta.useNetwork({
      connected: () => [...answers.keys()],
      ask: async (peerId) => (asked.push(peerId), answers.get(peerId) ?? Promise.reject(new Error('away'))),
    })
    const admit = (who: Identity, chain: Certificate[]) => beta.host.admit(who.peerId, helloOf(m, { chain }))
    return { beta, admit, verdict: (who: Identity, chain: Certificate[]) => codeThrownBy(() => admit(who, chain)) }
  }
  const ofGuest = [await certify(m, two, guest, { role: 'light' })]
  return { m, one, two, three, guest, ofGuest, answers, asked, record, start }
}

describe('admission: chains that start at a grantee', () => {
  it('count once a majority of the cell reports the grant, and after a restart without asking again', async () => {
    const { one, two, guest, ofGuest, answers, start } = await scene()
    answers.set(one.id, [two.id]).set(two.id, [two.id])
    expect(await (await start()).verdict(guest, ofGuest)).to.equal('none')
    answers.clear()
    expect(await (await start()).verdict(guest, ofGuest)).to.equal('none')
  })

  inFull.it('do not count on the word of one member, and strangers at once cause one round of questions', async () => {
    const { one, two, guest, ofGuest, answers, asked, start } = await scene()
    answers.set(one.id, []).set(two.id, [two.id])
    const { verdict } = await start()
    const verdicts = await Promise.all(Array.from({ length: 20 }, () => verdict(guest, ofGuest)))
    expect(new Set(verdicts)).to.deep.equal(new Set(['E_CERT_NOT_FROM_GENESIS']))
    expect(asked.length).to.be.at.most(6)
  })

  inFull.it('count on the word of a node that may issue, until that node is revoked', async () => {
    const { m, one, two, three, guest, ofGuest, answers, record, start } = await scene()
    answers.set(m.alpha.id, [two.id])
    const { beta, verdict } = await start()
    expect(await verdict(guest, ofGuest)).to.equal('none')
    beta.noteRecord(record([one, two, three], [m.alpha]))
    expect(await verdict(guest, ofGuest)).to.equal('E_CERT_NOT_FROM_GENESIS')
  })

  inFull.it('never give the right found, nor membership of another cell', async () => {
    const { m, one, two, guest, ofGuest, answers, start } = await scene()
    answers.set(one.id, [two.id]).set(two.id, [two.id])
    const { verdict } = await start()
    expect(await verdict(guest, ofGuest)).to.equal('none')
    const given = async (change: object) => verdict(guest, [await certify(m, two, guest, { role: 'full', ...change })])
    expect(await given({ rights: ['found'] })).to.equal('E_CERT_RIGHTS')
    for (const cell of ['beta', 'new']) expect(await given({ cell })).to.equal('E_CERT_NOT_FROM_GENESIS')
  })

  it('admit a member that the chain names whoever certified it, but without rights', async () => {
    const { m, one, guest, start } = await scene()
    const { member } = await (
      await start()
    ).admit(one, [await certify(m, guest, one, { role: 'full', rights: ['issue'] })])
    expect(member).to.deep.include({ peerId: one.id, rights: [] })
  })
})

describe('admission: chains through members that have gone', () => {
  for (const how of ['removed', 'left'] as const) {
    it(`count for a current member when the founder was removed and the next issuer has ${how === 'left' ? 'left' : 'been removed'}`, async () => {
      const { m, one, two, record, start } = await scene()
      const { beta, verdict } = await start()
      const chain = [
        await certify(m, m.alpha, one, { role: 'full', rights: ['issue'] }),
        await certify(m, one, two, { role: 'full' }),
      ]
      const revoked = how === 'left' ? [m.alpha] : [m.alpha, one]
      beta.noteRecord(record([two], revoked))
      expect(await verdict(two, chain)).to.equal('none')
      beta.noteRecord(record([], revoked))
      expect(await verdict(two, chain)).to.equal('E_CERT_REVOKED')
    })
  }
})
