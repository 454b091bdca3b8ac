import { expect } from 'chai'
import { extensionFor } from '../../../../consensus/chain/certificate.ts'
import { encodeClock, judgeClock, SILENT_CLOCK, UNKNOWN_CLOCK } from '../../../../consensus/chain/clocks.ts'
import { limitedMotions } from '../../../../consensus/chain/governance.ts'
import { extensionCodec, type EpochHeader } from '../../../../consensus/chain/index.ts'
import { buildExport } from '../../../../consensus/light/build-export.ts'
import { verifyExport } from '../../../../consensus/light/verify-export.ts'
import { verifyEpochFile } from '../../../../node/mesh/chain/epochs/epoch-file.ts'
import { epochsText, epochText } from '../../../../node/mesh/chain/text.ts'
import { ComparedMesh, ONE } from './compared-mesh.ts'
import { altered, CREATED, type TestNode } from './mesh.ts'

const [GOOD, BAD] = [encodeClock(100), encodeClock(0)]
const FOUR = { a: 1, b: 1, c: 1, d: 1 }

type Heard = (member: string, validator: string) => number
const meshOf = (sizes: Record<string, number>) => new ComparedMesh(sizes, 3).setPolicy({ clocks: true })

function vote(mesh: ComparedMesh, heard: Heard, signers?: TestNode[]): void {
  const names = mesh.state.reporters.map(({ key }) => mesh.node(key).name)
  const extension = (node, honest) => ({ ...honest, clocks: Uint8Array.from(names, (name) => heard(name, node.name)) })
  mesh.advance({ extension, signers })
}

function sign(mesh: ComparedMesh, heard: Heard, signers?: TestNode[]): EpochHeader {
  vote(mesh, heard, signers)
  return mesh.advance().header
}

describe('the clocks in an epoch', () => {
  it('are weighted by operator, with equal shares within one, and leave the fields of the sensors alone', () => {
    const mesh = meshOf({ a: 3, b: 1 })
    const header = sign(mesh, (member) => ({ 'a-1': encodeClock(40), 'a-2': SILENT_CLOCK })[member] ?? GOOD)
    const { t, share, named, ...counts } = header.clocks!
    expect(t / ONE).to.be.closeTo((1.4 / 3 + 1) / 2, 1e-6)
    expect(share / ONE).to.be.closeTo(2 / 3, 1e-6)
    expect(counts).to.eql({ locked: true, voters: [2, 4], operators: [1, 2] })
    expect(named.map(([key]) => mesh.node(key).name)).to.have.members(['a-1', 'a-2'])
    expect([header.t, header.decision.collapsed]).to.eql([[0, 0], false])
  })

  it('are in step from the threshold of the sensors on', () => {
    const { policy } = new ComparedMesh({ a: 1 }, 3).state
    const states = [encodeClock(98), encodeClock(97), UNKNOWN_CLOCK].map((value) => judgeClock(value, policy))
    expect(states).to.eql(['in-step', 'out-of-step', 'unknown'])
  })

  it('are not locked when less than two thirds of the weight are in step', () => {
    const { clocks } = sign(meshOf(FOUR), (member) => (member < 'c' ? GOOD : UNKNOWN_CLOCK))
    expect(clocks).to.include({ t: ONE / 2, locked: false })
  })

  it('cannot be raised or lowered by one validator of four, even in the smallest certificate', () => {
    const mesh = meshOf(FOUR)
    const heard: Heard = (member, validator) => ((member === 'd-1') === (validator === 'a-1') ? GOOD : BAD)
    const { clocks } = sign(mesh, heard, mesh.nodes.slice(0, 3))
    expect(clocks).to.deep.include({ t: 0.75 * ONE, locked: true, named: [[mesh.cell('d')[0]!.key, BAD]] })
  })

  it('are left out when only a quarter of the power speaks of them', () => {
    const mesh = meshOf(FOUR)
    const clocks = new Uint8Array(4).fill(GOOD)
    mesh.advance({ extension: ({ name }, honest) => (name === 'a-1' ? { ...honest, clocks } : honest) })
    expect(mesh.advance().header).to.not.have.property('clocks')
  })

  it('name twelve nodes, and count the rest', () => {
    const mesh = new ComparedMesh({ a: 14 }, 3).setPolicy({ clocks: true })
    const { clocks } = sign(mesh, () => SILENT_CLOCK)
    expect([clocks!.named.length, clocks!.voters]).to.eql([12, [0, 14]])
  })

  it('are recomputed by every validator, and verified by a stranger', async () => {
    const mesh = meshOf({ a: 3 })
    vote(mesh, (member) => (member === 'a-3' ? BAD : GOOD))
    const { block } = mesh.build()
    const forged = { clocks: { ...block.header.clocks!, t: ONE } }
    expect(mesh.check(altered(block, { header: forged }))).to.equal('E_EPOCH_DECISION')
    const { header } = mesh.advance()
    const [file, trust] = [await buildExport(mesh, header.height), { mesh: mesh.mesh, now: CREATED + 600_000 }]
    expect(verifyExport(file, trust).header).to.eql(header)
    const { epoch, recomputed } = verifyEpochFile(file, trust)
    expect(recomputed).to.equal(true)
    expect(epochText(epoch)).to.include('0.67 of the clocks, locked, with 2 of 3 voters in step; a-3 is out of step')
  })

  it('are the headline of a mesh without enough sites, and its sensors follow', async () => {
    const mesh = meshOf({ a: 3 })
    vote(mesh, () => GOOD)
    const file = await buildExport(mesh, mesh.advance().header.height)
    const verified = verifyEpochFile(file, { mesh: mesh.mesh, now: CREATED + 600_000 }).epoch
    const epoch = { ...verified, reference: 'oscillator' as const }
    expect(epochText(epoch)).to.match(/^T_global: +1\.00 of the clocks/m)
    expect(epochsText([epoch])).to.include('locked, 3 of 3 voters')
    const compared = {
      ...epoch,
      t: [0, 0],
      magnitudeSquared: 0,
      median: [0, 0],
      decision: { collapsed: false },
    } as never
    expect(epochText(compared)).to.match(
      /^T_global: +1\.00 of the clocks.*\nsensors: +0\.00 of the sensors, not locked/m,
    )
    const uneven = { ...epoch, clocks: { ...epoch.clocks!, weightInStep: 0.8 } }
    expect(epochText(uneven)).to.include('in step (80 % of the weight)')
    const partial = { ...epoch.clocks!, count: { inStep: 0, of: 2, unit: 'operators' as const }, weightInStep: 0.17 }
    expect(epochText({ ...epoch, clocks: partial })).to.include('with 17 % of the weight in step')
  })
})

describe('the policy key clocks', () => {
  it('is needed before a vote may speak of clocks, because earlier releases cannot read such a vote', () => {
    const mesh = new ComparedMesh({ a: 1 }, 3)
    mesh.advance()
    vote(mesh, () => GOOD)
    expect(mesh.check(mesh.build().block)).to.equal('E_EPOCH_EXTENSION')
  })

  it('raises the version of the chain, and does not use up the room for motions', () => {
    const { state } = meshOf({ a: 1 })
    expect([state.version, state.motions.length, limitedMotions(state.motions).length]).to.eql([7, 1, 0])
  })

  it('admits only votes with one valid value for each member', () => {
    const read = (...values: number[]) =>
      extensionFor(extensionCodec.encode({ time: 1, reports: [], clocks: Uint8Array.from(values) }), 2, 1)?.clocks
    expect([read(GOOD, BAD), read(GOOD)]).to.eql([Uint8Array.of(GOOD, BAD), undefined])
    const bytes = extensionCodec.encode({ time: 1, reports: [], clocks: Uint8Array.of(GOOD, GOOD) })
    expect(extensionFor(bytes.with(bytes.length - 1, GOOD + 1), 2, 1)).to.equal(undefined)
  })
})
