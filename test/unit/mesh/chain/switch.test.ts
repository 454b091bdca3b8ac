import { expect } from 'chai'
import { checkSwitch, chooseStep, missingRules, startSwitch } from '../../../../node/mesh/chain/switch.ts'
import { TestMesh } from '../../consensus/chain/mesh.ts'

const FOUR = { a: 1, b: 1, c: 1, d: 1 }
const LATER = { reference: 'oscillator', events: true, clocks: true }
const rulesOf = ({ state, founding }: TestMesh) => missingRules(state.policy, founding)!
const move = (mesh: TestMesh, policy: object, options = {}) =>
  mesh.advance({ pending: { governance: [mesh.move(mesh.validators[0]!, { type: 'policy-set', policy }, options)] } })

describe('the rules that a stored chain lacks', () => {
  it('depend on the version of its genesis, and a new chain lacks none', () => {
    const found = ([1, 2, 3, 4] as const).map((version) => rulesOf(new TestMesh({ a: 1 }, {}, version)))
    expect(found).to.deep.equal([
      { arithmetic: 'sites', summaries: true, ...LATER, idleEpochMs: 300_000 },
      { summaries: true, ...LATER, idleEpochMs: 300_000 },
      LATER,
      undefined,
    ])
  })

  it('have the reference `auto` if the founders chose it', () => {
    const { state, founding } = new TestMesh({ a: 1 }, {}, 3)
    expect(missingRules(state.policy, { ...founding, open: true })).to.include({ reference: 'auto' })
  })

  it('leave the idle epoch and the reference that the operators have set', () => {
    const mesh = new TestMesh({ a: 1 }, {}, 2)
    mesh.carry({ type: 'policy-set', policy: { idleEpochMs: 7000, reference: 'mesh' } })
    mesh.advance()
    expect(rulesOf(mesh)).to.deep.equal({ summaries: true, events: true, clocks: true })
  })

  for (const version of [1, 2, 3] as const)
    it(`pass as two motions in a chain of genesis ${version}, of which release 0.8.0 can follow the first`, () => {
      const mesh = new TestMesh(FOUR, {}, version)
      mesh.carry({ type: 'policy-set', policy: rulesOf(mesh) })
      expect(rulesOf(mesh)).to.not.equal(undefined)
      mesh.advance()
      expect(mesh.state.version, 'release 0.8.0 can follow').to.equal(7)
      expect(rulesOf(mesh)).to.deep.equal({ version: 9 })
      mesh.carry({ type: 'policy-set', policy: rulesOf(mesh) })
      mesh.advance()
      expect([rulesOf(mesh), mesh.state.version]).to.deep.equal([undefined, 9])
    })
})

describe('the step of a validator towards the switch', () => {
  let mesh: TestMesh
  beforeEach(() => (mesh = new TestMesh(FOUR, {}, 2)))
  const stepOf = (at: number) => chooseStep(mesh.state, rulesOf(mesh), mesh.validators[at]!.key)

  it('is to move it, to vote for it once, and then to wait', () => {
    expect(stepOf(0)).to.equal('move')
    move(mesh, rulesOf(mesh))
    const [motion] = mesh.state.motions
    expect([stepOf(0), stepOf(1)]).to.deep.equal(['wait', motion])
    mesh.advance({ pending: { governance: [1, 2].map((at) => mesh.vote(mesh.validators[at]!, motion!)) } })
    expect([stepOf(1), stepOf(3)]).to.deep.equal(['wait', 'wait'])
  })

  it('leaves the no of its operator standing, and moves again when the motion has expired', () => {
    move(mesh, rulesOf(mesh), { expires: 4 })
    mesh.advance({ pending: { governance: [mesh.vote(mesh.validators[1]!, mesh.state.motions[0]!, false)] } })
    expect(stepOf(1)).to.equal('wait')
    mesh.advanceTo(4)
    expect(stepOf(1)).to.equal('move')
  })

  for (const [what, change, options] of [
    ['another key', (rules) => ({ ...rules, maxValidators: 1 })],
    ['another value', (rules) => ({ ...rules, reference: 'mesh' })],
    ['a key less', (rules) => Object.fromEntries(Object.entries(rules).slice(0, -1))],
    ['a later height', (rules) => rules, { effectiveAt: 50 }],
  ])
    it(`gives no vote to a motion with ${what}`, () => {
      move(mesh, change(rulesOf(mesh)), options)
      expect([mesh.state.motions.length, stepOf(1)]).to.deep.equal([1, 'move'])
    })
})

describe('a validator of a stored chain', () => {
  /** Starts the validator with this number, whose peers with the numbers `agreed` send the head. */
  function start(mesh: TestMesh, at: number, agreed: number[]) {
    const { peerId, key } = mesh.validators[at]!
    const heads = new Map(agreed.map((other) => [mesh.validators[other]!.peerId, { switch: '8' }]))
    const [done, tasks] = [[] as string[], new Set()]
    const node = {
      privateKey: { publicKey: { raw: key } },
      membership: { self: { peerId, role: 'full' }, genesis: mesh.founding, recall: () => undefined },
      network: {
        ownHeads: new Map(),
        refreshStatus: () => done.push('told'),
        status: (id) => ({ heads: { ...heads.get(id) } }),
      },
      scheduler: { tasks, options: {}, at: () => () => undefined, slice: () => undefined },
      chain: {
        state: mesh.state,
        isCurrent: true,
        onFinal: () => () => undefined,
        move: async () => done.push('moved'),
        vote: async () => done.push('voted'),
        pace: { wake: () => undefined },
      },
    }
    startSwitch(node as never)
    const look = async () => (await Promise.all([...tasks].map((task) => task.runNow())), done.splice(0))
    return { node, heads, look }
  }

  it('moves the switch only when over two thirds of the power have agreed, and names the others', async () => {
    const mesh = new TestMesh(FOUR, {}, 2)
    const { node, heads, look } = start(mesh, 0, [1])
    expect(await look()).to.deep.equal(['told'])
    const [{ remedy }] = checkSwitch(node as never)
    expect(mesh.validators.map(({ peerId }) => remedy.includes(peerId))).to.deep.equal([false, false, true, true])
    heads.set(mesh.validators[2]!.peerId, { switch: '8' })
    expect(await look()).to.deep.equal(['moved'])
  })

  it('moves version 9 only when every validator has agreed to it', async () => {
    const mesh = new TestMesh(FOUR, {}, 3)
    mesh.carry({ type: 'policy-set', policy: rulesOf(mesh) })
    mesh.advance()
    const { node, heads, look } = start(mesh, 0, [1, 2, 3])
    for (const at of [1, 2]) heads.set(mesh.validators[at]!.peerId, { switch: '9' })
    expect(await look()).not.to.include('moved')
    const [{ remedy }] = checkSwitch(node as never)
    expect(remedy).to.include(`from ${mesh.validators[3]!.peerId}`)
    heads.set(mesh.validators[3]!.peerId, { switch: '9' })
    expect(await look()).to.deep.equal(['moved'])
  })

  it('lets the validators before it move first', async () => {
    expect(await start(new TestMesh(FOUR, {}, 2), 1, [0, 2, 3]).look()).to.deep.equal(['told'])
  })

  it('votes for the switch that another validator has moved', async () => {
    const mesh = new TestMesh(FOUR, {}, 2)
    move(mesh, rulesOf(mesh))
    expect(await start(mesh, 1, [0, 2, 3]).look()).to.deep.equal(['told', 'voted'])
  })

  it('does nothing in a new mesh', async () => {
    const { node, look } = start(new TestMesh(FOUR, {}, 4), 0, [1, 2, 3])
    expect([await look(), checkSwitch(node as never)]).to.deep.equal([[], []])
  })
})
