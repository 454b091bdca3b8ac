import { expect } from 'chai'
import type { EpochDocument } from '../../node/app/start/operations.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { Checkout } from '../helpers/checkout.ts'
import { eventually, LONGEST_START_MS } from '../helpers/processes.ts'

const FOUR = ['alpha', 'beta', 'gamma', 'delta']
/** At the pace of a steady signal, these take longer than the turns of all validators to move the switch. */
const EPOCHS_TO_WATCH = 12

describe('four equal operators of 0.8.0 without summaries, which are upgraded one at a time', () => {
  let mesh: Operators

  const epochThat = (what: string, name: string, holds: (epoch: EpochDocument) => boolean) =>
    eventually(`an epoch that ${what}`, async () => {
      const answer = await mesh.call<EpochDocument>(name, 'epochs/show')
      return answer.ok && holds(answer.data) && answer.data
    })
  async function goesOn(names: string[], epochs: number): Promise<void> {
    await mesh.reach((await mesh.chain(names[0]!))!.height + epochs, names)
  }
  /** The other three are a quorum only together, so each epoch meanwhile has the votes of both releases. */
  async function upgrade(name: string): Promise<void> {
    await mesh.end(name)
    await goesOn(
      FOUR.filter((other) => other !== name),
      2,
    )
    mesh.stage.programs.delete(name)
    await mesh.runApart(name)
  }

  before(async function () {
    this.timeout(5 * LONGEST_START_MS)
    const { bin } = (await Checkout.of('0b7743f')) ?? this.skip()
    mesh = await Operators.open()
    for (const name of FOUR) mesh.stage.programs.set(name, { bin })
    await mesh.found(FOUR, 300, [], '--no-summaries')
    await Promise.all(FOUR.map((name) => mesh.runApart(name)))
    await epochThat('lists four reports', 'alpha', ({ reports }) => reports === 4)
  })
  after(() => mesh?.close())

  it('go on under their old rules after two upgrades, and carry the reports of the others', async () => {
    for (const name of ['alpha', 'beta']) await upgrade(name)
    await goesOn(FOUR, EPOCHS_TO_WATCH)
    await epochThat('an upgraded node has built with two reports', 'alpha', ({ proposerName, reports }) => {
      return ['alpha', 'beta'].includes(proposerName) && reports === 2
    })
    expect((await mesh.validators('alpha')).policy).not.to.have.property('summaries')
    expect(await mesh.stage.json('alpha', ['validator', 'motions'])).to.deep.include({ motions: [] })
    const { stdout } = await mesh.stage.kairos('alpha', ['doctor'])
    expect(stdout.replaceAll(/\s+/g, ' ')).to.match(/has not heard that from (gamma|delta)(,| and) (gamma|delta)/)
  })

  it('switch with the third upgrade, and the fourth follows on 0.8.0 with the same epochs', async () => {
    await upgrade('gamma')
    await eventually('the fourth has switched', async () => (await mesh.validators('delta')).policy.clocks)
    const { height } = await epochThat('counts four summaries and signs the clocks', 'delta', (epoch) => {
      return epoch.summaries?.length === 4 && epoch.decision?.reporting === 1 && epoch.clocks !== undefined
    })
    await mesh.reach(height, FOUR)
    const all = await Promise.all(FOUR.map(async (name) => (await mesh.epochs(name, height)).map(({ cid }) => cid)))
    expect(all[0]).to.have.length(height)
    for (const cids of all) expect(cids).to.deep.equal(all[0])
  })

  it('still have the vote of the fourth', async () => {
    await mesh.end('alpha')
    await goesOn(FOUR.slice(1), 2)
  })
})
