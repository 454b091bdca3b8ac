import { expect } from 'chai'
import { Draft } from '../../../../consensus/chain/draft.ts'
import { applyCommand, isPending, survivingMotions } from '../../../../consensus/chain/governance.ts'
import { stateCodec } from '../../../../consensus/chain/state-codec.ts'
import { CREATED, TestMesh } from './mesh.ts'

const THREE = { a: 1, b: 2, c: 1 }
const NOTE = { type: 'policy-set', policy: { doubleVote: 'note' } } as const

describe('the rules of version 9', () => {
  const first = (mesh: TestMesh, cell: string) => mesh.cell(cell)[0]!
  const include = (mesh: TestMesh, ...governance: Uint8Array[]) => mesh.advance({ pending: { governance } })
  const codeOf = (mesh: TestMesh, bytes: Uint8Array) => applyCommand(new Draft(mesh.state), bytes, mesh.ports)
  const isStillOpen = ({ state }: TestMesh) => isPending(state.motions[0]!, state.height)
  const withdrawal = (mesh: TestMesh, by) =>
    mesh.command(by, { kind: 'withdraw', motion: mesh.state.motions[0]!.id } as never)
  function moved(version: 3 | 4, options = {}): TestMesh {
    const mesh = new TestMesh(THREE, {}, version)
    include(mesh, mesh.move(first(mesh, 'b'), NOTE, options))
    return mesh
  }
  function friend(mesh: TestMesh) {
    return { type: 'operator-set', name: 'f', cell: 'f', weight: 0, members: [mesh.newCell('f', 1)[0]!.key] } as const
  }

  it('end a motion against which exactly a third has voted, which earlier rules leave open', () => {
    const outcomes = ([3, 4] as const).map((version) => {
      const mesh = moved(version)
      include(mesh, mesh.vote(first(mesh, 'c'), mesh.state.motions[0]!, false))
      return isStillOpen(mesh)
    })
    expect(outcomes).to.deep.equal([true, false])
  })

  it('let any validator of the mover’s operator withdraw a motion, and nobody else', () => {
    const mesh = moved(4)
    expect(codeOf(mesh, withdrawal(mesh, first(mesh, 'a')))).to.equal('E_GOVERNANCE_MOVER')
    include(mesh, withdrawal(mesh, mesh.cell('b')[1]))
    expect(stateCodec.decode(stateCodec.encode(mesh.state))).to.deep.equal(mesh.state)
    expect(codeOf(mesh, mesh.vote(first(mesh, 'a'), mesh.state.motions[0]!))).to.equal('E_GOVERNANCE_CLOSED')
  })

  it('let a motion lapse once an epoch has passed its deadline', () => {
    const mesh = moved(4, { deadline: CREATED + 5000, expires: 10_000_000 })
    while (mesh.state.time < CREATED + 5000) mesh.advance()
    expect(isStillOpen(mesh)).to.equal(true)
    mesh.advance()
    expect(isStillOpen(mesh)).to.equal(false)
  })

  it('end a motion whose change another one has made', () => {
    const mesh = new TestMesh(THREE, {}, 4)
    const removal = { type: 'operator-remove', cell: 'c' } as const
    include(mesh, mesh.move(first(mesh, 'b'), removal, { expires: 77 }))
    mesh.carry(removal)
    mesh.advance()
    expect(isStillOpen(mesh)).to.equal(false)
  })

  it('give an operator without weight no validator and no report, and a vote when it gets a weight', () => {
    const mesh = new TestMesh(THREE, {}, 4)
    const change = friend(mesh)
    mesh.carry(change)
    mesh.advanceTo(mesh.state.height + 3)
    expect([mesh.state.validators.length, mesh.state.reporters.length]).to.deep.equal([4, 4])
    mesh.advance({ pending: { attestations: [mesh.attest(mesh.attestation('f'), mesh.cell('f'))] } })
    expect(mesh.operator('f').attested).not.to.equal(undefined)
    mesh.carry({ ...change, weight: 1, members: [] })
    mesh.advanceTo(mesh.state.height + 2)
    expect(mesh.state.validators).to.have.length(5)
  })

  it('are refused in a chain that has not switched', () => {
    const mesh = moved(3)
    const commands = [
      withdrawal(mesh, first(mesh, 'b')),
      mesh.move(first(mesh, 'a'), friend(mesh)),
      mesh.move(first(mesh, 'a'), NOTE, { deadline: CREATED + 5000 } as never),
    ]
    expect(commands.map((bytes) => codeOf(mesh, bytes))).to.deep.equal(Array(3).fill('E_GOVERNANCE_VERSION'))
  })

  it('let no motion make the state after a recovery unwritable', () => {
    const { state } = moved(4, { deadline: CREATED + 5000, expires: Number.MAX_SAFE_INTEGER })
    const recovered = { ...state, motions: survivingMotions(state, 500) }
    expect(stateCodec.decode(stateCodec.encode(recovered)).motions).to.have.length(1)
  })

  it('keep through a recovery the motions that are open or not made yet, with their votes', () => {
    const [open, earlier] = [moved(4), moved(3)]
    expect(survivingMotions(open.state, 500)).to.deep.equal([{ ...open.state.motions[0], expires: 600 }])
    expect(survivingMotions(earlier.state, 500)).to.deep.equal([])
    const mesh = new TestMesh(THREE, {}, 4)
    mesh.carry(NOTE)
    expect(survivingMotions(mesh.state, 500).map(({ carried, yes }) => [carried, yes.length])).to.deep.equal([
      [undefined, 4],
    ])
    mesh.advance()
    expect(survivingMotions(mesh.state, 500)).to.deep.equal([])
  })
})
