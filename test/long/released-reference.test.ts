import { expect } from 'chai'
import type { EpochDocument, ValidatorsDocument } from '../../node/app/start/operations.ts'
import { Checkout } from '../helpers/checkout.ts'
import { document, eventually, LONGEST_START_MS, Stage, type RunningProcess } from '../helpers/processes.ts'
import { MainsSensors } from '../helpers/sensing/mains-sensors.ts'

const PROFILE = ['--profile', 'test', '-q']
const PATIENT = { KAIROS_PHASE_STALE_PERIODS: '8' }

describe('a site of release 0.5.0 in a mesh that this release has founded', () => {
  let checkout: Checkout | undefined
  let stage: Stage
  let sensors: MainsSensors
  let old: RunningProcess

  const epochThat = (node: string, what: string, holds: (epoch: EpochDocument) => boolean) =>
    eventually(`an epoch that ${what}`, async () => {
      const epoch = await document<EpochDocument>(stage.path(node), 'epochs/show')
      return epoch !== undefined && holds(epoch) && epoch
    })

  before(async function () {
    this.timeout(2 * LONGEST_START_MS)
    checkout = await Checkout.of('0d9f658')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    sensors = new MainsSensors(stage)
    stage.programs.set('old', { bin: checkout.bin })
    await stage.did('new', ['init', '--name', 'new', ...PROFILE])
    await stage.run('new', PATIENT)
    const ticket = (await stage.did('new', ['invite', '--role', 'light', '-q'])).trim()
    await stage.did('old', ['join', ticket, '--name', 'old', ...PROFILE])
    old = await stage.runApart('old')
    await Promise.all([sensors.add('new', 0), sensors.add('old', 10)])
  })
  after(async () => {
    await sensors?.stop()
    await stage?.close()
    await checkout?.remove()
  })

  it('is counted against the oscillator, and holds back the switch and the motion for it', async () => {
    await eventually('doctor names the node', async () =>
      /need\s+an\s+upgrade:\s+old/.test((await stage.kairos('new', ['doctor'])).stdout),
    )
    const { stderr } = await stage.kairos('new', ['validator', 'move', 'policy', 'reference=auto'])
    expect(stderr).to.include('E_MOTION_REFUSED').and.include('can read this motion: old')
    await epochThat('old', 'counts both sites', ({ reports, decision }) => reports === 2 && decision.reporting === 1)
    expect((await stage.json<ValidatorsDocument>('new', ['validators'])).policy).to.not.have.property('reference')
  })

  it('lets the mesh switch by itself once it is upgraded, and its exported epochs still verify', async () => {
    const file = stage.path('epoch')
    await stage.did('old', ['epoch', 'export', 'latest', '-o', file])
    await old.stop()
    stage.programs.delete('old')
    await stage.run('old', PATIENT)
    await epochThat('old', 'is locked to the mesh', ({ reference, collapsed }) => reference === 'mesh' && collapsed)
    expect((await stage.json<{ epoch: EpochDocument }>('new', ['epoch', 'verify', file])).epoch.reference).to.equal(
      'oscillator',
    )
  })
})
