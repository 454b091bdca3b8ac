import { expect } from 'chai'
import { maxNames } from '../../../../consensus/chain/certificate.ts'
import {
  extensionCodec,
  hex,
  PendingPool,
  reportersAfter,
  ReportPool,
  type ComplexQ30,
  type MeshState,
} from '../../../../consensus/chain/index.ts'
import type { Equivocation, Vote } from '../../../../consensus/bft/index.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { keysOf, TestMesh, TestNode } from './mesh.ts'

const T: ComplexQ30 = [5, 6]

describe('epoch: the pool of reports', () => {
  let mesh: TestMesh
  let pool: ReportPool
  let node: TestNode
  beforeEach(() => {
    mesh = new TestMesh({ a: 2, b: 1 }, {}, 4)
    mesh.advanceTo(3)
    pool = new ReportPool(mesh.state, mesh.ports.openReport)
    node = mesh.nodes[0]!
  })

  it('holds the summaries of the last epoch but one to the next but one, and of operators only', () => {
    for (const epoch of [2, 3, 4, 5]) expect(pool.put(mesh.loneSummary(node, T, epoch))).to.equal(undefined)
    for (const epoch of [1, 6]) expect(pool.put(mesh.loneSummary(node, T, epoch))).to.equal('E_REPORT_EPOCH')
    expect(pool.put(mesh.loneSummary(mesh.newCell('x', 1)[0]!, T))).to.equal('E_SUMMARY_SIGNERS')
    expect(pool.size).to.equal(4)
    mesh.advance()
    pool.enter(mesh.state)
    expect(pool.size).to.equal(3)
  })

  it('holds one summary of a cell and epoch, none twice, and none that does not hold', () => {
    const summary = mesh.loneSummary(node, T)
    expect([pool.put(summary), pool.put(summary)]).to.deep.equal([undefined, 'E_REPORT_KNOWN'])
    const forged = mesh.loneSummary(mesh.cell('b')[0]!, T).slice()
    forged[forged.length - 1]! ^= 1
    expect(pool.put(forged)).to.equal('E_REPORT_MALFORMED')
    expect(pool.put(new Uint8Array(513))).to.equal('E_REPORT_MALFORMED')
    expect(pool.read(4, [sha256(summary), sha256(forged)])).to.deep.equal([summary])
    for (let re = 0; re < 5; re++) pool.put(mesh.loneSummary(node, [re, 0]))
    expect(pool.size).to.equal(1)
  })

  it('holds a single report only if a block must carry it or an own vote named it, and not for long', () => {
    const [wanted, restored] = mesh.nodes.map((each) => mesh.report(each, T, 3))
    expect([pool.put(wanted!), pool.size]).to.deep.equal(['E_REPORT_UNCOUNTED', 0])
    pool.want([{ reporter: mesh.state.reporters[0]!, digest: sha256(wanted!), holders: [] }])
    expect(pool.put(wanted!)).to.equal(undefined)
    pool.restore(restored!)
    expect(pool.read(3, [sha256(wanted!), sha256(restored!)])).to.deep.equal([wanted, restored])
    mesh.advanceTo(5)
    pool.enter(mesh.state)
    expect(pool.size).to.equal(0)
  })

  it('names one summary of each cell, for the epoch that is decided', () => {
    const summaries = ['a', 'b'].map((cell) => mesh.loneSummary(mesh.cell(cell)[0]!, T, 4))
    for (const bytes of [...summaries, mesh.loneSummary(node, T, 3)]) pool.put(bytes)
    const { time, reports } = extensionCodec.decode(pool.extension(7.9))
    expect(time).to.equal(7)
    expect(reports.map(([at, digest]) => [reportersAfter(mesh.state)[at]!.cell, hex(digest)])).to.have.deep.members([
      ['a', hex(sha256(summaries[0]!))],
      ['b', hex(sha256(summaries[1]!))],
    ])
  })

  it('expects a cell that reported lately, and gives up on it after two silent epochs', () => {
    const isIncompleteNext = () => {
      mesh.advance()
      pool.enter(mesh.state)
      return pool.isIncomplete
    }
    pool.put(mesh.loneSummary(node, T))
    expect([pool.isIncomplete, isIncompleteNext()]).to.deep.equal([false, true])
    pool.put(mesh.loneSummary(node, T))
    expect(pool.isIncomplete).to.equal(false)
    expect([isIncompleteNext(), isIncompleteNext(), isIncompleteNext()]).to.deep.equal([true, true, false])
    pool.put(mesh.loneSummary(node, T, mesh.state.height))
    expect(pool.isIncomplete, 'a summary that missed its epoch is a sign of life').to.equal(true)
  })

  it('gives each operator reporters where not all members have room for a single report', () => {
    const validators = Array.from({ length: 64 }, (_, at) => ({ key: new Uint8Array(32).fill(at), power: 1 }))
    const operators = Array.from({ length: 20 }, (_, cell) => ({
      ...mesh.state.operators[0]!,
      cell: `c${100 + cell}`,
      members: Array.from({ length: 50 }, (_, at) => new Uint8Array(32).fill(at).fill(cell, 0, 1)),
    }))
    const wide: MeshState = { ...new TestMesh({ a: 1 }).state, validators, operators }
    const reporters = reportersAfter(wide)
    expect(reporters).to.have.length(maxNames(64))
    for (const { cell } of operators) {
      expect(reporters.filter((reporter) => reporter.cell === cell).length).to.be.within(10, 11)
    }
  })

  it('knows whether anybody says something else than in the last block', () => {
    expect(pool.isMoving).to.equal(false)
    const reports = [mesh.loneSummary(node, T, 4)]
    for (const bytes of reports) pool.put(bytes)
    expect(pool.isMoving).to.equal(true)
    mesh.advance({ holds: () => reports })
    pool.enter(mesh.state)
    const block = mesh.advance()
    pool.enter(mesh.state, block.reports)
    expect(pool.isMoving).to.equal(false)
    pool.put(mesh.loneSummary(node, T, 6))
    expect(pool.isMoving).to.equal(false)
    pool.put(mesh.loneSummary(mesh.cell('b')[0]!, T, 6))
    expect(pool.isMoving).to.equal(true)
  })
})

describe('epoch: what waits for a block', () => {
  let mesh: TestMesh
  let pool: PendingPool
  beforeEach(() => {
    mesh = new TestMesh({ a: 2, b: 1 })
    mesh.advanceTo(2)
    pool = new PendingPool(mesh.state, mesh.ports)
  })

  const policy = (epochMs: number, by = mesh.cell('a')[0]!): Uint8Array =>
    mesh.move(by, { type: 'policy-set', policy: { epochMs } })

  it('tells who submits a command why it is not taken, and forgets it once it is in the chain', () => {
    const move = policy(50)
    expect(pool.isBusy).to.equal(false)
    expect(pool.putGovernance(move)).to.equal(undefined)
    expect(pool.isBusy).to.equal(true)
    expect(pool.putGovernance(move)).to.equal('E_GOVERNANCE_PENDING')
    expect(pool.putGovernance(policy(20_000))).to.equal('E_GOVERNANCE_POLICY')
    expect(pool.putGovernance(policy(50, new TestNode('x', 'x')))).to.equal('E_GOVERNANCE_STRANGER')
    const block = mesh.advance({ pending: pool.all })
    expect(block.governance).to.deep.equal([move])
    pool.enter(mesh.state, block)
    expect(pool.all.governance).to.deep.equal([])
    expect(pool.putGovernance(mesh.vote(mesh.cell('b')[0]!, mesh.state.motions[0]!))).to.equal(undefined)
  })

  it('holds no more commands of an author than it may', () => {
    const moves = [50, 51, 52, 53].map((ms) => policy(ms))
    for (const move of moves) expect(pool.putGovernance(move)).to.equal(undefined)
    expect(pool.putGovernance(policy(54))).to.equal('E_GOVERNANCE_MOTIONS')
  })

  it('holds the newest attestation of each cell, and is busy only when it says something new', () => {
    const attest = (some: Parameters<TestMesh['attestation']>[1]): Uint8Array =>
      mesh.attest(mesh.attestation('a', some), mesh.cell('a'))
    const [older, newer] = [attest({ index: 5 }), attest({ index: 6 })]
    expect(pool.putAttestation(older)).to.equal(undefined)
    expect(pool.isBusy).to.equal(false)
    expect(pool.putAttestation(newer)).to.equal(undefined)
    expect(pool.putAttestation(older)).to.equal('E_ATTESTATION_STALE')
    expect(pool.all.attestations).to.deep.equal([newer])
    expect(pool.putAttestation(attest({ index: 7, t: [1, 1] }))).to.equal(undefined)
    expect(pool.isBusy).to.equal(true)
    const block = mesh.advance({ pending: pool.all })
    pool.enter(mesh.state, block)
    expect(pool.all.attestations).to.deep.equal([])
    expect(pool.putAttestation(mesh.attest(mesh.attestation('a'), [mesh.cell('a')[0]!]))).to.equal(
      'E_ATTESTATION_MAJORITY',
    )
  })

  it('takes an attestation that speaks of the next epoch, and gives it on once that is final', () => {
    const { height } = mesh.state
    const attest = (epoch: number) => mesh.attest(mesh.attestation('a', { epoch }), mesh.cell('a'))
    expect(pool.putAttestation(attest(height + 2))).to.equal('E_ATTESTATION_EPOCH')
    const early = attest(height + 1)
    expect(pool.putAttestation(early)).to.equal(undefined)
    const next = mesh.advance()
    pool.enter(mesh.state, next)
    expect(pool.all.attestations).to.deep.equal([early])
    mesh.advance({ pending: pool.all })
    expect(mesh.state.operators.find(({ cell }) => cell === 'a')?.attested?.epoch).to.equal(height + 1)
  })

  inFull.it('is busy when a cell attests before it must, since it has then changed a name', () => {
    const attest = (index) => pool.putAttestation(mesh.attest(mesh.attestation('a', { index }), mesh.cell('a')))
    const advance = () => {
      const block = mesh.advance({ pending: pool.all })
      pool.enter(mesh.state, block)
    }
    attest(5)
    advance()
    expect(pool.isBusy).to.equal(false)
    attest(6)
    expect(pool.isBusy).to.equal(true)
    for (let epochs = 0; epochs < 60; epochs++) advance()
    attest(7)
    expect(pool.isBusy).to.equal(false)
  })

  it('is busy until a new set decides', () => {
    const members = keysOf(mesh.cell('a').slice(0, 1))
    mesh.advance({
      pending: { attestations: [mesh.attest(mesh.attestation('a', { members, validators: members }), mesh.cell('a'))] },
    })
    pool.enter(mesh.state, { attestations: [], governance: [], evidence: [] })
    expect(pool.isBusy).to.equal(true)
    const block = mesh.advance()
    pool.enter(mesh.state, block)
    expect(pool.isBusy).to.equal(false)
  })

  it('keeps evidence of the height that is decided for the next, and never proposes it twice', () => {
    const seen = (height: number): Equivocation => {
      const { first, second, validator, round } = mesh.doubleVote(mesh.cell('a')[0]!, height)
      const vote = ({ value, signature }: typeof first): Vote => ({
        type: 'vote',
        kind: 'prevote',
        height,
        round,
        value,
        validator,
        signature,
        extension: undefined,
      })
      return { type: 'votes', first: vote(first), second: vote(second) }
    }
    mesh.carry({ type: 'policy-set', policy: { doubleVote: 'note' } })
    mesh.advance()
    pool.enter(mesh.state, { attestations: [], governance: [], evidence: [] })
    const found = seen(mesh.state.height + 1)
    pool.putEvidence(found)
    pool.putEvidence(found)
    expect(pool.all.evidence).to.have.length(1)
    const early = mesh.advance({ pending: pool.all })
    expect(early.evidence).to.deep.equal([])
    pool.enter(mesh.state, early)
    const block = mesh.advance({ pending: pool.all })
    expect(block.evidence).to.have.length(1)
    pool.enter(mesh.state, block)
    pool.putEvidence(found)
    expect(pool.all.evidence).to.deep.equal([])
    expect(pool.isBusy).to.equal(false)
  })
})
