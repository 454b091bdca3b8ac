import { expect } from 'chai'
import { applyBlock, DOMAIN, openRecovery, type MeshState } from '../../../../consensus/chain/index.ts'
import { planRecovery, type Pledged } from '../../../../consensus/chain/recovery/plan.ts'
import { sealRecovery, signedBody, statementOf } from '../../../../consensus/chain/recovery/statement.ts'
import type { Obstacle, Pledge } from '../../../../consensus/chain/recovery/types.ts'
import { headerCodec } from '../../../../consensus/chain/header-codec.ts'
import { verifySkip } from '../../../../consensus/light/skip.ts'
import { verifyStrict } from '../../../../consensus/light/strict.ts'
import { encodeSet, readHeader, readSet } from '../../../../consensus/light/wire.ts'
import { keysOf, TestMesh, type TestNode } from './mesh.ts'

describe('the statement of a recovery', () => {
  let mesh: TestMesh
  beforeEach(() => {
    mesh = new TestMesh({ a: 1, b: 3, c: 1 })
    mesh.advanceTo(3)
  })

  const pledged = (node: TestNode, changes: Partial<Pledge> = {}): Pledged => {
    const { height, head, time } = mesh.state
    const { members, validators } = mesh.operator(node.cell)
    const stopped = { without: ['c'], floor: 10, time, precommitted: [] }
    const pledge = { ...stopped, height, head, entry: { generation: 0, members, validators }, signed: null, ...changes }
    return { key: node.key, cell: node.cell, pledge }
  }
  const plan = (others: Pledged[], accept: Uint8Array[] = []) =>
    planRecovery({ state: mesh.state, own: pledged(mesh.cell('a')[0]!), others, accept, isKey: mesh.ports.isKey })
  const kinds = (others: Pledged[]) => (plan(others) as Obstacle[]).map(({ kind }) => kind)
  const all = (changes: Partial<Pledge> = {}) => mesh.cell('b').map((node) => pledged(node, changes))

  it('waits for every remaining validator, on the same terms and at the same epoch', () => {
    expect(kinds([])).to.deep.equal(['operator'])
    expect(kinds(all({ without: [] }))).to.deep.equal(['operator'])
    expect(kinds(all().slice(1))).to.deep.equal(['absent'])
    expect(kinds([...all().slice(1), all({ head: mesh.state.mesh })[0]!])).to.deep.equal(['elsewhere'])
  })

  it('lies above the floor of every signer, and names what they have precommitted', () => {
    const precommitted = [mesh.build().block.value]
    const { recovery } = plan([...all().slice(1), all({ floor: 50, precommitted })[0]!]) as MeshState
    expect(recovery).to.deep.equal({ height: 50, after: 3, removed: ['c'], abandoned: precommitted })
  })

  it('takes one node for its whole cell only when the operator accepts it', () => {
    const thief = mesh.cell('b')[0]!
    for (const generation of [0, 1]) {
      const alone = [pledged(thief, { entry: { generation, members: [thief.key], validators: [thief.key] } })]
      expect(kinds(alone)).to.deep.equal(['unaccepted'])
      expect((plan(alone, [thief.key]) as MeshState).operators[1]!.members).to.deep.equal(keysOf([thief]))
    }
  })

  it('counts only with the signature of every new validator, and cannot be left out of a path', () => {
    const before = mesh.state
    const statement = statementOf(plan(all()) as MeshState, mesh.ports)
    const signatures = statement.state.validators.map(({ key }) => ({
      validator: key,
      signature: mesh.node(key).sign(DOMAIN.vote, signedBody(statement)),
    }))
    const open = (some: typeof signatures) => openRecovery(before.mesh, sealRecovery(statement, some).bytes, mesh.ports)
    expect(open(signatures.filter(({ validator }) => mesh.node(validator) !== mesh.cell('b')[0]))).to.equal(undefined)
    expect(open(signatures)!.certificate.value).to.deep.equal(statement.block.value)
    const state = applyBlock(statement.state, statement.block)
    const next = statementOf(state, mesh.ports).block
    const header = readHeader(headerCodec.encode(next.header))
    const validators = readSet(encodeSet(state.validators))
    const trusted = { ...before, cid: before.head, next: readSet(encodeSet(before.validators)) }
    const target = { header, cid: next.value, validators, certificate: open(signatures)!.certificate }
    const policy = { now: header.time, trustingMs: 1e9, verify: verifyStrict }
    expect(() => verifySkip(trusted, target, policy)).to.throw('the path does not show it')
  })
})
