import { expect } from 'chai'
import { applyBlock, DOMAIN, openRecovery, Recoverer, type MeshState } from '../../../../consensus/chain/index.ts'
import { planRecovery, type Pledged } from '../../../../consensus/chain/recovery/plan.ts'
import {
  recoveredState,
  sealRecovery,
  signedBody,
  statementOf,
} from '../../../../consensus/chain/recovery/statement.ts'
import { NO_RECOVERY, type Obstacle, type Pledge } from '../../../../consensus/chain/recovery/types.ts'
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

  it('brings the time back only if all signers ask for it, and not as far as one of them likes', () => {
    const now = mesh.state.time - 86_400_000
    const timeWith = (own: Partial<Pledge>, others: Partial<Pledge>) => {
      const init = { state: mesh.state, others: all(others), accept: [], isKey: mesh.ports.isKey }
      return (planRecovery({ ...init, own: pledged(mesh.cell('a')[0]!, own) }) as MeshState).time
    }
    expect(timeWith({ time: now }, { time: now, rewinds: true })).to.equal(mesh.state.time)
    expect(timeWith({ time: now, rewinds: true }, { time: now + 5, rewinds: true })).to.equal(now)
    expect(timeWith({ time: now, rewinds: true }, { time: 0, rewinds: true })).to.equal(now - 3_600_000)
  })

  function recovererOf(node: TestNode, ports = {}) {
    const idle = { now: () => mesh.state.time, elapsed: () => 0, isDue: () => false, votedHeight: () => 0 }
    const disk = { async save() {}, async resumeVoting() {}, isCurrent: async () => true }
    const own = { self: node, epochs: mesh.ports, state: () => mesh.state, generation: () => 0 }
    return new Recoverer({ ...idle, ...disk, ...own, speaksForCell: () => true, ...ports }, NO_RECOVERY)
  }

  it('does not pull a member away from a live chain when one node of its cell has signed it alone', async () => {
    const [thief, member] = mesh.cell('b')
    const operators = [{ ...mesh.operator('b'), members: [thief.key], validators: [thief.key] }]
    const record = { height: 2000, after: 1000, removed: ['a', 'c'], abandoned: [] }
    const statement = statementOf(
      recoveredState(mesh.state, { ...record, operators, time: mesh.state.time }),
      mesh.ports,
    )
    const signature = thief.sign(DOMAIN.vote, signedBody(statement))
    const { bytes } = sealRecovery(statement, [{ validator: thief.key, signature }])
    for (const isStalled of [false, true]) {
      const followed = []
      const ports = { isStalled: () => isStalled, fetch: async () => bytes, follow: async (one) => followed.push(one) }
      const recoverer = recovererOf(member, ports)
      recoverer.hear(thief, { request: null, pledge: null, followed: [{ ...record, value: statement.block.value }] })
      await recoverer.step()
      expect(followed).to.have.length(isStalled ? 1 : 0)
    }
  })

  it('is still asked for while a chain with a future time goes on, unlike any other', async () => {
    const [plain, rewinding] = [recovererOf(mesh.cell('a')[0]), recovererOf(mesh.cell('a')[0])]
    const terms = { without: [], accept: [], isWithdrawn: false }
    await plain.request(terms)
    await rewinding.request({ ...terms, futureTime: mesh.state.time })
    mesh.advanceTo(8)
    expect([plain.without, rewinding.without]).to.deep.equal([undefined, []])
  })

  it('ignores a request that is dated so late that nobody could withdraw it', async () => {
    const [thief, member] = mesh.cell('b')
    const recoverer = recovererOf(member)
    const request = { without: [], accept: [], at: 2 ** 48, issued: 8.64e15, isWithdrawn: false }
    recoverer.hear(thief, { request, pledge: null, followed: [] })
    await recoverer.step()
    expect(recoverer.without).to.equal(undefined)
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
