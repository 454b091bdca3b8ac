import { expect } from 'chai'
import {
  applyBlock,
  blockCodec,
  certificateCodec,
  checkRunAside,
  isQuorum,
  plain,
  powerOf,
  stateCodec,
  totalPower,
  type MeshState,
  type VerifyAside,
} from '../../../../consensus/chain/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { altered, TestMesh } from './mesh.ts'

type Final = readonly [block: Uint8Array, certificate: Uint8Array]

describe('epoch: following a run of what others decided', () => {
  const HEIGHTS = 12
  let mesh: TestMesh
  let start: MeshState
  let finals: Final[]
  /** The last that the first validators sign. */
  let last: number
  const states: MeshState[] = []

  before(() => {
    mesh = new TestMesh({ a: 1, b: 1, c: 1, d: 1 })
    start = mesh.state
    while (mesh.state.height < HEIGHTS) {
      if (mesh.state.height === 5) mesh.carry({ type: 'operator-remove', cell: 'd' })
      mesh.advance()
    }
    for (const { block } of mesh.finals) states.push(applyBlock(states.at(-1) ?? start, block))
    finals = mesh.finals.map(({ bytes, certificate }) => [bytes, certificateCodec.encode(plain(certificate))])
    last = states.findIndex(({ validators }) => validators.length === 3) + 1
    expect(last).to.be.within(6, HEIGHTS - 2)
  })

  let checked: number
  const verify: VerifyAside = async (...claim) => ++checked > 0 && mesh.ports.verify(...claim)
  beforeEach(() => (checked = 0))

  const heightsOf = (followed: Awaited<ReturnType<typeof checkRunAside>>): unknown =>
    typeof followed === 'string' ? followed : followed.map(({ header }) => header.height)
  const to = (height: number): number[] => Array.from({ length: height }, (_, at) => at + 1)

  it('takes as many as the same validators sign, by the signatures of the last one', async () => {
    const first = await checkRunAside(start, finals, verify)
    expect(heightsOf(first)).to.deep.equal(to(last))
    expect(checked).to.equal(mesh.finals[last - 1]!.certificate.signatures.length)
    const second = await checkRunAside(states[last - 1]!, finals.slice(last), verify)
    if (typeof first === 'string' || typeof second === 'string') throw new Error('refused')
    for (const [at, { state, certificate }] of [...first, ...second].entries()) {
      expect(stateCodec.encode(state)).to.deep.equal(stateCodec.encode(states[at]!))
      expect(certificateCodec.encode(certificate)).to.deep.equal(finals[at]![1])
    }
    expect(first.length + second.length).to.equal(HEIGHTS)
  })

  it('keeps the certificate that the next block carries, not one that a peer made up', async () => {
    const given = finals.slice(0, 4).map(([block], at): Final => [block, at === 3 ? finals[3]![1] : Uint8Array.of(1)])
    const followed = await checkRunAside(start, given, verify)
    if (typeof followed === 'string') throw new Error(followed)
    expect(followed.map(({ certificate }) => certificateCodec.encode(certificate))).to.deep.equal(
      finals.slice(0, 4).map(([, certificate]) => certificate),
    )
  })

  it('takes what comes before a lie, and says what is wrong with the lie when it comes first', async () => {
    for (const lie of [1, 2, 3, 4, 5]) {
      const given = finals.slice(0, 6).map((final, at): Final => (at === lie ? [forged(at), final[1]] : final))
      let state = start
      let taken = 0
      for (;;) {
        const followed = await checkRunAside(state, given.slice(taken), verify)
        if (typeof followed === 'string') {
          expect(followed).to.equal('E_CERTIFICATE_VALUE')
          break
        }
        taken += followed.length
        state = followed.at(-1)!.state
      }
      expect(taken).to.equal(lie)
    }
  })

  inFull.it('refuses validators who gave themselves their power in the run', async () => {
    const liars = new TestMesh({ a: 1, b: 1, c: 1, d: 1 })
    const own = [...'efghijklm'].flatMap((cell) => liars.newCell(cell, 1))
    for (const { cell, key } of own) {
      liars.carry({ type: 'operator-set', name: cell, cell, weight: 1, members: [key] })
      liars.advanceTo(liars.state.height + 2)
    }
    const { validators } = liars.state
    const power = own.reduce((sum, { key }) => sum + powerOf(validators, key), 0)
    expect(isQuorum(power, totalPower(validators))).to.equal(true)
    const given = liars.finals.map(({ bytes, certificate }): Final => {
      const signatures = certificate.signatures.filter(({ validator }) => own.includes(liars.node(validator)))
      return [bytes, certificateCodec.encode(plain({ ...certificate, signatures }))]
    })
    expect(await checkRunAside(start, given, verify)).to.equal('E_CERTIFICATE_POWER')
  })

  /** The block with another time, which nobody signed. */
  function forged(at: number): Uint8Array {
    const { block } = mesh.finals[at]!
    return blockCodec.encode(altered(block, { header: { time: block.header.time + 1 } }))
  }
})
