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

const DAY_MS = 86_400_000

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

  it('refuses a floor that the elapsed time cannot explain, and names the signer', () => {
    const [liar] = all({ floor: 2 ** 48 })
    expect(plan([liar!, ...all().slice(1)])).to.deep.equal([
      { kind: 'floor', cell: 'b', key: liar!.key, floor: 2 ** 48, limit: 3606 },
    ])
  })

  it('accepts the floor of an operator who asks a day later', () => {
    const own = pledged(mesh.cell('a')[0]!)
    const init = { state: mesh.state, own, others: all({ floor: 86_406 }), accept: [], isKey: mesh.ports.isKey }
    expect(planRecovery({ ...init, now: mesh.state.time + DAY_MS })).to.have.nested.property('recovery.height', 86_406)
  })

  it('is not held up by the numbers of a member that does not sign', () => {
    const [signer, member, liar] = mesh.cell('b')
    const entry = { generation: 0, members: mesh.operator('b').members, validators: [signer.key] }
    const others = [pledged(signer, { entry }), pledged(member, { entry })]
    const lie = pledged(liar, { entry, floor: 2 ** 48, height: 2 ** 48 })
    expect(plan([...others, lie])).to.have.nested.property('recovery.height', 10)
    expect(kinds([...others, pledged(liar, { entry, height: 4 })])).to.deep.equal(['elsewhere'])
  })

  it('refuses a generation that leaves no room for the next one', () => {
    const { key } = mesh.cell('b')[0]!
    const entry = { generation: Number.MAX_SAFE_INTEGER, members: [key], validators: [key] }
    expect(plan([pledged(mesh.node(key), { entry })], [key])).to.deep.equal([{ kind: 'invalid', cell: 'b' }])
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

  function recovererOf(node: TestNode, ports = {}, memory = NO_RECOVERY) {
    const idle = { now: () => mesh.state.time, elapsed: () => 0, isDue: () => false, votedHeight: () => 0 }
    const disk = { async save() {}, async resumeVoting() {}, isCurrent: async () => true }
    const own = { self: node, epochs: mesh.ports, followed: () => [], state: () => mesh.state, generation: () => 0 }
    return new Recoverer({ ...idle, ...disk, ...own, speaksForCell: () => true, ...ports }, memory)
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

  it('is not followed if it forgets an operator who is present, also behind an earlier recovery', async () => {
    const [restored, member] = mesh.cell('b')
    const operators = [{ ...mesh.operator('b'), members: [restored.key], validators: [restored.key] }]
    // The member has passed the height of the earlier recovery on its own chain.
    for (const earlier of [[], [{ height: 3, after: 0, value: mesh.state.head }]]) {
      const record = { height: 20, after: earlier.length > 0 ? 10 : 0, removed: [], abandoned: [] }
      const state = recoveredState(mesh.state, { ...record, operators, time: mesh.state.time })
      const statement = statementOf(state, mesh.ports)
      const signature = restored.sign(DOMAIN.vote, signedBody(statement))
      const { bytes } = sealRecovery(statement, [{ validator: restored.key, signature }])
      const told = { request: null, pledge: null, followed: [...earlier, { ...record, value: statement.block.value }] }
      for (const isPresent of [true, false]) {
        const followed = []
        const ports = { isStalled: () => true, fetch: async () => bytes, follow: async (one) => followed.push(one) }
        const recoverer = recovererOf(member, { ...ports, mayBePresent: () => isPresent })
        recoverer.hear(restored, told)
        await recoverer.step()
        expect([followed.length, recoverer.hasStrayed(restored.key)]).to.deep.equal([isPresent ? 0 : 1, isPresent])
        if (isPresent) expect(recoverer.maySkipTo(restored.key, state, false)).to.equal(false)
      }
    }
  })

  /** A validator that is alone in its cell, and whose operator has asked for a recovery. */
  async function signerOf(cell: string, without: string[], clock = () => mesh.state.time) {
    const node = mesh.cell(cell)[0]!
    const disk = { log: 0, recovery: undefined, async whileWriting() {} }
    const recoverer = recovererOf(node, {
      now: clock,
      epochTime: clock,
      entry: () => ({ generation: 0, members: [node.key], validators: [node.key] }),
      speaksForCell: () => false,
      stopVoting: async () => [],
      votedHeight: () => disk.log,
      async voteFrom(height) {
        disk.log = height
        await disk.whileWriting()
      },
      sign: async (domain, body) => node.sign(domain, body),
      follow: async (recovery) => (disk.recovery = recovery),
    })
    await recoverer.request({ without, accept: [], isWithdrawn: false })
    return { node, disk, recoverer }
  }

  async function exchange(signers) {
    for (let round = 0; round < 4; round++)
      for (const { node, recoverer } of signers) {
        await recoverer.step()
        for (const other of signers) if (other.node !== node) other.recoverer.hear(node, recoverer.standing)
      }
  }

  it('does not take up a request that has ended when the node loses its epochs', async () => {
    const { node, recoverer } = await signerOf('a', ['b'])
    await recoverer.step()
    const later = recovererOf(node, { state: () => ({ ...mesh.state, height: 50 }) }, recoverer.memory)
    await later.step()
    expect(recoverer.without).to.deep.equal(['b'])
    expect(recovererOf(node, {}, later.memory).without).to.equal(undefined)
  })

  it('lets every signer vote after it, although one was asked while it wrote its signature', async () => {
    const [first, second] = [await signerOf('a', ['b']), await signerOf('c', ['b'])]
    await second.recoverer.step()
    first.recoverer.hear(second.node, second.recoverer.standing)
    await first.recoverer.step()
    second.recoverer.hear(first.node, first.recoverer.standing)
    second.disk.whileWriting = async () => {
      first.recoverer.hear(second.node, second.recoverer.standing)
      await first.recoverer.step()
    }
    await second.recoverer.step()
    expect([second.disk.recovery.certificate.height, first.disk.log, second.disk.log]).to.deep.equal([6, 7, 7])
  })

  it('is completed by signers that begin one height apart, and hear each other only between two statements', async () => {
    const signers = [await signerOf('a', ['b']), await signerOf('c', ['b'])]
    const tell = (from, to, changes = {}) => {
      const { pledge, ...standing } = from.recoverer.standing
      to.recoverer.hear(from.node, { ...standing, pledge: pledge && { ...pledge, ...changes } })
    }
    for (const { recoverer } of signers) await recoverer.step()
    tell(signers[1], signers[0], { floor: 7 })
    tell(signers[0], signers[1])
    for (const { recoverer } of signers) await recoverer.step()
    for (let round = 0; round < 10 && signers.every(({ disk }) => disk.recovery === undefined); round++) {
      const [one, other] = round % 2 === 0 ? signers : signers.toReversed()
      // The pledge was sent after its signer chose the height, and before it signed.
      tell(one, other, one.disk.log === other.disk.log ? {} : { signed: null })
      await other.recoverer.step()
    }
    expect(signers.some(({ disk }) => disk.recovery !== undefined)).to.equal(true)
  })

  it('moves no log while the clock of one signer is far ahead, and finishes when that clock is set', async () => {
    let aheadMs = 365 * DAY_MS
    const signers = [await signerOf('a', ['b']), await signerOf('c', ['b'], () => mesh.state.time + aheadMs)]
    await exchange(signers)
    expect(signers.map(({ disk }) => disk.log)).to.deep.equal([0, 0])
    aheadMs = 0
    await exchange(signers)
    expect(signers.map(({ disk }) => disk.recovery.certificate.height)).to.deep.equal([6, 6])
  })

  for (const [cells, isAccepted] of [
    ['ab', false],
    ['cd', false],
    ['abc', true],
  ] as const) {
    it(`${isAccepted ? 'verifies' : 'needs a checkpoint'} when ${[...cells].join(', ')} of four operators sign it`, async () => {
      mesh = new TestMesh({ a: 1, b: 1, c: 1, d: 1 })
      const before = mesh.state
      const without = ['a', 'b', 'c', 'd'].filter((cell) => !cells.includes(cell))
      const signers = await Promise.all([...cells].map((cell) => signerOf(cell, without)))
      await exchange(signers)
      const { statement, certificate } = signers[0]!.disk.recovery
      const header = readHeader(headerCodec.encode(statement.block.header))
      const trusted = { ...before, cid: before.head, next: readSet(encodeSet(before.validators)) }
      const validators = readSet(encodeSet(statement.state.validators))
      const target = { header, cid: certificate.value, validators, certificate }
      const verify = () => verifySkip(trusted, target, { now: header.time, trustingMs: 1e9, verify: verifyStrict })
      if (isAccepted) expect(verify().signers).to.have.length(3)
      else expect(verify).to.throw('--checkpoint').with.property('code', 'E_LIGHT_RECOVERY')
    })
  }

  it('is not followed to a height or a time from which the chain could not go on, unless the operator says so', async () => {
    const [thief, member] = mesh.cell('b')
    const operators = [{ ...mesh.operator('b'), members: [thief.key], validators: [thief.key] }]
    for (const lie of [{ height: 2 ** 48 }, { time: 8.6e15 }]) {
      const record = { height: 10, after: 3, removed: [], abandoned: [], operators, time: mesh.state.time, ...lie }
      const statement = statementOf(recoveredState(mesh.state, record), mesh.ports)
      const signature = thief.sign(DOMAIN.vote, signedBody(statement))
      const { bytes } = sealRecovery(statement, [{ validator: thief.key, signature }])
      const followed = []
      const ports = { isStalled: () => true, fetch: async () => bytes, follow: async (one) => followed.push(one) }
      const recoverer = recovererOf(member, ports)
      const told = { request: null, pledge: null, followed: [{ ...record, value: statement.block.value }] }
      recoverer.hear(thief, told)
      await recoverer.step()
      expect([followed, recoverer.accepted]).to.deep.equal([[], []])
      await recoverer.trust({ height: record.height, cid: statement.block.value })
      recoverer.hear(thief, told)
      await recoverer.step()
      expect(followed).to.have.length(1)
    }
  })

  it('is no longer offered when the only node that has told of it is revoked', () => {
    const [thief, member] = mesh.cell('b')
    const revoked = new Set()
    const recoverer = recovererOf(member, { isDistrusted: (peer) => revoked.has(peer) })
    recoverer.hear(thief, { request: null, pledge: null, followed: [{ height: 10, after: 3, value: mesh.state.head }] })
    expect(recoverer.told).to.have.length(1)
    revoked.add(thief)
    expect([recoverer.told, recoverer.isActive]).to.deep.equal([[], false])
  })

  it('is still asked for while a chain with a future time goes on, unlike any other', async () => {
    const [plain, rewinding] = [recovererOf(mesh.cell('a')[0]), recovererOf(mesh.cell('a')[0])]
    const terms = { without: [], accept: [], isWithdrawn: false }
    await plain.request(terms)
    await rewinding.request({ ...terms, futureTime: mesh.state.time })
    mesh.advanceTo(8)
    expect([plain.without, rewinding.without]).to.deep.equal([undefined, []])
  })

  it('is asked of the cell by a member that has caught up only when it sees that the chain has halted', async () => {
    let isStalled = false
    const recoverer = recovererOf(mesh.cell('b')[0], { isStalled: () => isStalled })
    await recoverer.request({ without: ['c'], accept: [], isWithdrawn: false })
    await recoverer.renew(8)
    mesh.advanceTo(8)
    expect([recoverer.without, recoverer.standing.request]).to.deep.equal([['c'], null])
    const restarted = recovererOf(mesh.cell('b')[0], { isStalled: () => isStalled }, recoverer.memory)
    expect(restarted.standing.request).to.equal(null)
    isStalled = true
    for (const { standing } of [recoverer, restarted]) expect(standing.request).to.include({ at: 8 })
  })

  it('ignores a request that is dated so late that nobody could withdraw it, or that would never lapse', async () => {
    const [thief, member] = mesh.cell('b')
    const recoverer = recovererOf(member)
    for (const lie of [{ issued: 8.64e15 }, { at: 2 ** 48 }]) {
      const request = { without: [], accept: [], at: 3, issued: mesh.state.time, isWithdrawn: false, ...lie }
      recoverer.hear(thief, { request, pledge: null, followed: [] })
      await recoverer.step()
      expect(recoverer.without).to.equal(undefined)
    }
  })

  it('gives a member something to do when its operator has asked on another node of the cell', () => {
    const [asked, member] = mesh.cell('b')
    const request = { without: ['c'], accept: [], at: 3, issued: mesh.state.time, isWithdrawn: false }
    for (const isFellow of [true, false]) {
      const recoverer = recovererOf(member, { speaksForCell: () => isFellow })
      recoverer.hear(asked, { request, pledge: null, followed: [] })
      expect(recoverer.isActive).to.equal(isFellow)
    }
  })

  it('counts the word of a member that is about to leave for those that remain', () => {
    const [heir, leaving] = mesh.cell('b')
    const entry = { generation: 0, members: [heir.key], validators: [heir.key] }
    const planned = plan([pledged(heir, { entry }), pledged(leaving, { entry })]) as MeshState
    expect(planned.operators[1]!.members).to.deep.equal([heir.key])
    expect(kinds([pledged(heir, { entry }), pledged(leaving)])).to.deep.equal(['unaccepted'])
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
