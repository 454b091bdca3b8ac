import { expect } from 'chai'
import { Equivocator, toHalves } from '../../helpers/chain/mesh-equivocator.ts'
import type { MeshMember } from '../../helpers/chain/mesh-member.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'

const FOUR = ['alpha', 'beta', 'gamma', 'delta']
const HONEST = FOUR.slice(0, 3)
/** Of its own epochs, in each of which it gives both halves a block of their own. */
const TURNS = 2

describe('a running mesh one of whose four validators contradicts itself', () => {
  let mesh: Operators
  let liar: MeshMember
  let equivocator: Equivocator | undefined

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(FOUR, 300)
    await Promise.all(HONEST.map((name) => mesh.run(name)))
    liar = await mesh.member('delta')
    await liar.acquainted(3)
    await mesh.reach(2, HONEST)
    await mesh.setPolicy(HONEST, { doubleVote: 'note' })
  })
  afterEach(() => equivocator?.stop())
  after(() => mesh.close())

  /** Some epochs later the honest have the same ones, and their engines are whole. */
  const agree = async (): Promise<void> => {
    const { height } = (await mesh.chain('alpha'))!
    await mesh.reach(height + 5, HONEST)
    const rows = await Promise.all(HONEST.map((name) => mesh.epochs(name, height + 5)))
    for (const of of rows) expect(of.map(({ cid }) => cid)).to.deep.equal(rows[0]!.map(({ cid }) => cid))
    expect(rows[0]).to.have.lengthOf(height + 5)
    for (const name of HONEST) expect((await mesh.chain(name))!.counters.traps).to.equal(0)
  }

  it('when it tells each half something else they go on and agree on every epoch; what it said twice is evidence', async () => {
    const { said } = (equivocator = new Equivocator(liar, toHalves))
    const turns = () => [...said].filter((what) => what.startsWith('proposal')).length
    await eventually('it has split some of its own epochs', () => turns() >= TURNS)
    const found = await eventually('evidence is in an epoch', async () => {
      const rows = await mesh.evidence('alpha')
      return rows.length > 0 && rows
    })
    for (const { key } of found) expect(key).to.equal(liar.peerId)
    await agree()
  })

  it('when all hear all, both votes and both proposals land in epochs as evidence; noted, it stays by policy', async () => {
    equivocator = new Equivocator(liar)
    const kinds = await eventually('each kind is in an epoch', async () => {
      const found = await mesh.evidence('alpha')
      return ['prevote', 'precommit', 'proposal'].every((kind) => found.some((row) => row.kind === kind)) && found
    })
    for (const { key, height, in: included } of kinds) {
      expect(key).to.equal(liar.peerId)
      expect(included).to.be.above(height)
    }
    for (const name of HONEST) {
      const { out, operators } = await mesh.validators(name)
      expect(out).to.deep.equal([])
      expect(operators.find(({ cell }) => cell === 'delta')!.members[0]).to.include({ isValidator: true })
    }
  })

  it('by the policy `remove` its author is out, on all nodes alike, and what it says counts for nothing any more', async () => {
    await mesh.setPolicy(HONEST, { doubleVote: 'remove' })
    equivocator = new Equivocator(liar)
    await Promise.all(
      HONEST.map((name) =>
        eventually(`it is out at ${name}`, async () => (await mesh.validators(name)).out.includes(liar.peerId)),
      ),
    )
    const { height } = (await mesh.chain('alpha'))!
    await agree()
    for (const name of HONEST) {
      const { out, operators, next } = await mesh.validators(name)
      expect(out).to.deep.equal([liar.peerId])
      expect(operators.flatMap(({ members }) => members.map(({ peerId }) => peerId))).to.not.include(liar.peerId)
      expect(next.validators.map(({ peerId }) => peerId)).to.not.include(liar.peerId)
    }
    const last = Math.max(...(await mesh.evidence('alpha')).map((row) => row.in))
    expect(last, 'no evidence about who is out').to.be.at.most(height)
  })
})
