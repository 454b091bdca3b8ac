import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { floodFrames, floodParts, refusals, residentMib } from '../helpers/chain/mesh-garbage.ts'
import type { MeshMember } from '../helpers/chain/mesh-member.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'

const HONEST = ['alpha', 'beta', 'gamma']

describe('a running mesh that members flood', () => {
  let mesh: Operators
  /** one of the four validators */
  let liar: MeshMember
  /** a light node of the first cell */
  let light: MeshMember
  let alpha: string

  before(async () => {
    mesh = await Operators.open()
    await mesh.found([...HONEST, 'delta'], 300)
    // Each has its own processor time: what floods one must not make the others late.
    await Promise.all(HONEST.map((name) => mesh.runApart(name)))
    liar = await mesh.member('delta')
    await mesh.join('light', 'alpha', 'light')
    light = await mesh.member('light')
    alpha = (await mesh.status('alpha'))!.peerId
    await Promise.all([liar.acquainted(4), light.acquainted(4)])
    await mesh.reach(2, HONEST)
  })
  after(() => mesh.close())

  /** Also when its sender is gone. */
  const isRefusedAndGoesOn = async (sender: MeshMember, ...codes: string[]): Promise<void> => {
    await eventually('alpha hangs up', () => !sender.connected.includes(alpha))
    for (const code of codes) expect(await refusals(mesh, 'alpha', code), code).to.be.above(0)
    const { height } = (await mesh.chain('alpha'))!
    await mesh.reach(height + 4, HONEST)
    for (const name of HONEST) expect((await mesh.chain(name))!.counters.traps, name).to.equal(0)
  }

  it('parts without an end are bounded in memory, frames without an end are dropped and their sender hung up on', async function () {
    const pid = mesh.pid('alpha')
    const before = residentMib(pid)
    if (before === undefined) this.skip()
    await floodParts(liar, alpha, 128)
    // Kept, they would be all there; what is not collected yet is some of them.
    expect(residentMib(pid)! - before).to.be.below(100)
    await floodFrames(liar, alpha)
    await isRefusedAndGoesOn(liar, 'E_BFT_RATE', 'E_BFT_FLOOD')
  })

  it('ten times the rate of reports: over the budget dropped, over ten budgets hung up on', async () => {
    const report = await light.pen.report(light.state.height + 1, [0, 1])
    const many = Array.from({ length: 150 }, () => report)
    for (let times = 0; times < 60 && light.connected.includes(alpha); times++) {
      await Promise.all(many.map((each) => light.gossip('reports', each).catch(() => undefined)))
      // Without a turn of the event loop, the flood overflows the sender's own buffer and never leaves.
      await setImmediate()
    }
    await isRefusedAndGoesOn(light, 'E_GOSSIP_BUDGET', 'E_GOSSIP_FLOOD')
  })
})
