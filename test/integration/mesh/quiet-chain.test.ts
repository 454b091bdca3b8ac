import { expect } from 'chai'
import type { EpochDocument } from '../../../node/app/start/operations.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'

const FOUNDERS = ['alpha', 'beta']
const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }
/** By default, a site that a busy machine holds up for a moment would count as silent. */
const PATIENT = { KAIROS_PHASE_RATE_S: '0.5', KAIROS_PHASE_STALE_PERIODS: '8' }
/** With a pulse of one second, a chain without signs of life counts as stalled after seven. */
const LONGER_THAN_A_STALL_MS = 8000

describe('a quiet chain, whose idle epochs are an hour apart', () => {
  let mesh: Operators

  const epochThat = (what: string, holds: (epoch: EpochDocument) => boolean) =>
    eventually(`an epoch that ${what}`, async () => {
      const answer = await mesh.call<EpochDocument>('beta', 'epochs/show')
      return answer.ok && holds(answer.data) && answer.data
    })
  const rests = () => epochThat('stays the last', ({ time }) => Date.now() - Date.parse(time) > LONGER_THAN_A_STALL_MS)

  before(async function () {
    this.timeout(3 * LONGEST_START_MS)
    mesh = await Operators.open()
    await mesh.found(FOUNDERS, 100, [], '--idle-epoch', '1h')
    await Promise.all(FOUNDERS.map((name) => mesh.run(name, SILENT)))
    await mesh.reach(1, FOUNDERS)
    await mesh.join('sensor', 'alpha', 'light')
    await mesh.run('sensor', PATIENT)
  })
  after(() => mesh.close())

  it('counts a new site, rests while its signal is steady, and is not taken for halted', async () => {
    await epochThat('counts the sensor', ({ reports }) => reports === 1)
    expect((await rests()).reports).to.equal(1)
    for (const name of [...FOUNDERS, 'sensor']) expect((await mesh.chain(name))!.problem).to.equal(null)
  })

  it('wakes for the proof of a journal entry on a light node', async () => {
    const { index } = await mesh.stage.json<{ index: number }>('sensor', ['memory', new Date().toISOString()])
    const [proof, epoch] = [mesh.stage.path('proof'), mesh.stage.path('epoch')]
    const prove = ['journal', 'prove', String(index), '-o', proof, '--epoch', epoch]
    await eventually('an epoch fixes the entry', async () => (await mesh.stage.kairos('sensor', prove)).code === 0)
    expect((await mesh.stage.kairos('beta', ['journal', 'verify', proof, '--epoch', epoch])).code).to.equal(0)
  })

  it('wakes when a site falls silent', async () => {
    await mesh.end('sensor')
    expect((await epochThat('lacks the sensor', ({ reports }) => reports === 0)).decision.reporting).to.equal(0)
  })

  it('wakes until a motion for a later height holds', async () => {
    const effectiveAt = (await mesh.chain('alpha'))!.height + 9
    const change = { type: 'policy-set', policy: { maxValidators: 5 } }
    const moved = await mesh.call<{ id: string }>('alpha', 'motions/move', { change, effectiveAt })
    expect(moved.ok && (await mesh.vote('beta', moved.data.id, true)).ok).to.equal(true)
    await eventually('the motion holds', async () => (await mesh.validators('beta')).policy.maxValidators === 5)
  })
})
