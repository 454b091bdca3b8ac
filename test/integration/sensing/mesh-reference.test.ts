import { expect } from 'chai'
import type { EpochDocument, ValidatorsDocument } from '../../../node/app/start/operations.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { MainsSensors } from '../../helpers/sensing/mains-sensors.ts'

/** By default, a site that a busy machine holds up for a moment would count as silent. */
const ENV = { KAIROS_SIGNAL_SOURCE: 'none', KAIROS_PHASE_STALE_PERIODS: '8', KAIROS_WATCH_FOR_S: '2' }
const SITES = ['alpha', 'beta', 'roof']

describe('a new mesh whose sites measure mains that run fast', () => {
  let mesh: Operators
  let sensors: MainsSensors

  const epochThat = (what: string, holds: (epoch: EpochDocument) => boolean) =>
    eventually(`an epoch that ${what}`, async () => {
      const answer = await mesh.call<EpochDocument>('beta', 'epochs/show')
      return answer.ok && holds(answer.data) && answer.data
    })
  const alertSays = (node: string, text: RegExp) =>
    eventually(`an alert on ${node} says ${text}`, async () =>
      text.test((await mesh.stage.kairos(node, ['alerts'])).stdout),
    )
  const reference = async () => (await mesh.stage.json<ValidatorsDocument>('beta', ['validators'])).reference

  before(async function () {
    this.timeout(4 * LONGEST_START_MS)
    mesh = await Operators.open()
    sensors = new MainsSensors(mesh.stage)
    await mesh.found(['alpha', 'beta'], 200, ['alpha=2'], '--idle-epoch', '5m')
    await Promise.all(['alpha', 'beta'].map((name) => mesh.run(name, ENV)))
    await mesh.join('roof', 'alpha', 'light')
    await mesh.run('roof', ENV)
  })
  after(async () => {
    await sensors.stop()
    await mesh.close()
  })

  it('signs their lock and their frequency without any motion of its operators', async () => {
    expect(await reference()).to.deep.equal({ policy: 'auto', inForce: 'oscillator' })
    await Promise.all(SITES.map((name, at) => sensors.add(name, 120 * at)))
    const epoch = await epochThat(
      'locks all sites',
      ({ decision, frequency }) => decision?.agreeing === 1 && !!frequency,
    )
    expect(epoch).to.include({ reference: 'mesh', collapsed: true }).and.not.have.property('dissent')
    expect(epoch.frequency!.hz).to.be.closeTo(50.03, 0.001)
    expect(await reference()).to.deep.equal({ policy: 'auto', inForce: 'mesh' })
  })

  it('raises the alert of a common event, and keeps its lock', async () => {
    for (const name of SITES) sensors.hertz.set(name, 50.07)
    const { decision } = await epochThat('is outside the band', ({ frequency }) => (frequency?.hz ?? 0) > 50.05)
    expect(decision.collapsed).to.equal(true)
    await alertSays('roof', /frequency.+moved together to 50\.0\d+ Hz/)
    expect(await mesh.stage.did('roof', ['alerts'])).to.not.include('island')
  })

  it('names an island, raises its alert, and proves it to a stranger', async () => {
    sensors.hertz.set('roof', 50.22)
    const { height } = await epochThat('names an island', ({ dissent }) => dissent?.islands === 1)
    await alertSays('beta', /island.+roof left the other sites/)
    const file = mesh.stage.path('epoch')
    await mesh.stage.did('beta', ['epoch', 'export', String(height), '-o', file])
    const verify = ['epoch', 'verify', file, '--genesis', mesh.stage.path('beta', 'genesis')]
    const { recomputed, epoch } = await mesh.stage.json<{ recomputed: boolean; epoch: EpochDocument }>(
      'stranger',
      verify,
    )
    const { peerId } = await mesh.stage.json<{ peerId: string }>('roof', ['id'])
    expect([recomputed, epoch.collapsed]).to.deep.equal([true, true])
    expect(epoch.dissent!.named).to.have.length(1)
    expect(epoch.dissent!.named[0]).to.include({ peerId, cell: 'alpha', isIsland: true })
  })

  it('returns to the oscillator by one motion', async () => {
    await mesh.setPolicy(['alpha', 'beta'], { reference: 'oscillator' })
    const epoch = await epochThat(
      'counts the oscillator',
      (one) => one.reference === 'oscillator' && one.decision?.reporting === 1,
    )
    expect(epoch).to.not.have.property('frequency')
  })
})
