import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import type { EpochDocument } from '../../../node/app/start/operations.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'

const SITES = ['one', 'two', 'three']
const RATE_HZ = 100

describe('three sites of one cell that are 120° apart', () => {
  let mesh: Operators

  /** A wave with a period of one second, for ten minutes. */
  const signalOf = async (name: string) => {
    const lag = (SITES.indexOf(name) * 2 * Math.PI) / 3
    const phases = Array.from({ length: 600 * RATE_HZ }, (_, k) => (2 * Math.PI * (k % RATE_HZ)) / RATE_HZ - lag)
    const path = mesh.stage.path(`${name}.csv`)
    await writeFile(path, `phase\n${phases.map((phase) => phase.toFixed(4)).join('\n')}\n`)
    return {
      KAIROS_SIGNAL_SOURCE: 'recording',
      KAIROS_SIGNAL_SYNTHETIC_SHAPE: undefined,
      KAIROS_SIGNAL_PATH: path,
      KAIROS_SIGNAL_PERIOD_S: '1',
      KAIROS_MASTER_TAU_MAX: '1',
      KAIROS_PHASE_RATE_S: '0.5',
      // By default, a site that a busy machine holds up for 1.5 s would count as silent and could be removed.
      KAIROS_PHASE_STALE_PERIODS: '16',
    }
  }
  const sites = async () =>
    (await mesh.validators('one')).operators[0]!.members.flatMap(({ name, isSite }) => (isSite ? name : []))
  const epochThat = (what: string, holds: (epoch: EpochDocument) => boolean) =>
    eventually(`an epoch that ${what}`, async () => {
      const answer = await mesh.call<EpochDocument>('one', 'epochs/show')
      return answer.ok && holds(answer.data) && answer.data
    })
  const isLocked = ({ t: [re, im] }) => re * re + im * im >= 0.95

  before(async function () {
    this.timeout(4 * LONGEST_START_MS)
    mesh = await Operators.open()
    await mesh.found(['one'], 200)
    await mesh.run('one', await signalOf('one'))
    for (const name of SITES.slice(1)) await mesh.join(name, 'one', 'full')
    await Promise.all(SITES.slice(1).map(async (name) => mesh.runApart(name, await signalOf(name))))
    await eventually('the cell attests three sites', async () => (await sites()).length === 3)
    // The epoch that carries the attestation is still weighed by the earlier sites.
    const attested = await epochThat('is final', () => true)
    await epochThat('follows the attestation', ({ height }) => height > attested.height)
  })
  after(() => mesh.close())

  it('are not signed as phase-locked while one or two of them are held up', async () => {
    const whole = await epochThat(
      'has three locked sites',
      ({ reportRows }) => reportRows.filter(isLocked).length === 3,
    )
    expect(whole.decision).to.deep.equal({ collapsed: false, agreeing: 1 / 3, reporting: 1 })
    const pids = SITES.slice(1).map((name) => mesh.pid(name))
    const holdUp = (pid: number, count: number) => {
      process.kill(pid, 'SIGSTOP')
      return epochThat(`has ${count} reports`, ({ reports }) => reports === count)
    }
    // The last site is no majority of its cell, so it cannot sign a summary.
    const [partial, empty] = await holdUp(pids[0]!, 2)
      .then(async (first) => [first, await holdUp(pids[1]!, 0)])
      .finally(() => pids.forEach((pid) => process.kill(pid, 'SIGCONT')))
    expect(partial.decision).to.include({ collapsed: false, reporting: 2 / 3 })
    expect(empty.decision).to.include({ collapsed: false, reporting: 0 })
    const again = await epochThat('has all three again', ({ reports }) => reports === 3)
    const since = (await mesh.epochs('one', again.height)).filter(({ height }) => height >= whole.height)
    expect(since.filter(({ collapsed }) => collapsed)).to.deep.equal([])
    const file = mesh.stage.path('epoch')
    await mesh.stage.did('one', ['epoch', 'export', String(partial.height), '-o', file])
    expect(await mesh.stage.json('one', ['epoch', 'verify', file])).to.include({ recomputed: true })
  })

  it('count as zero and are named when the policy fixes another rhythm', async () => {
    const move = (rhythm: string) => mesh.stage.kairos('one', ['validators', 'move', 'policy', `rhythm=${rhythm}`])
    expect((await move('50')).stderr).to.include('Give a frequency (50Hz)')
    await move('50Hz')
    const { reportRows } = await epochThat(
      'counts nobody',
      ({ reports, decision }) => reports > 0 && !decision.reporting,
    )
    expect(reportRows[0]).to.include({ counted: false, omega: 6.28318530718 })
    await eventually('status names them', async () =>
      /\(50 Hz\) and count as zero: one, three, two/.test((await mesh.status('one'))!.warnings.join()),
    )
    await move('1s')
    await epochThat('counts all', ({ decision }) => decision?.reporting === 1)
  })

  it('keep the share of a dead site at zero until a command removes the site', async () => {
    const remove = () => mesh.stage.kairos('one', ['validators', 'remove-site', 'three'])
    expect((await remove()).stderr).to.include('E_SITE_REPORTS')
    await mesh.kill('three')
    await epochThat('lacks a third', ({ decision }) => decision?.reporting === 2 / 3)
    await eventually('doctor names it', async () =>
      (await mesh.stage.kairos('one', ['doctor', '--all'])).stdout.includes('silent and count as zero: three'),
    )
    await eventually('it is removed', async () => (await remove()).code === 0)
    await epochThat('is whole with two', ({ reports, decision }) => reports === 2 && decision?.reporting === 1)
    expect(await sites()).to.have.members(['one', 'two'])
    expect((await remove()).stderr).to.include('E_SITE_UNKNOWN')
  })
})
