import { readFile, rm, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { decodeExport, encodeExport } from '../../../consensus/light/file.ts'
import type { CoherenceDocument, EpochDocument } from '../../../node/app/start/operations.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'

/** By default, a site that a busy machine holds up for a moment would count as silent. */
const PATIENT = { KAIROS_PHASE_RATE_S: '0.5', KAIROS_PHASE_STALE_PERIODS: '8' }

describe('a mesh whose cell has full and light sites', () => {
  let mesh: Operators
  let earlier: EpochDocument

  const epochThat = (what: string, holds: (epoch: EpochDocument) => boolean, name = 'beta') =>
    eventually(`an epoch that ${what}`, async () => {
      const answer = await mesh.call<EpochDocument>(name, 'epochs/show')
      return answer.ok && holds(answer.data) && answer.data
    })
  const alphaIn = ({ summaries = [] }: EpochDocument) => summaries.find(({ cell }) => cell === 'alpha')
  const doctorSays = (name: string, text: RegExp) =>
    eventually(`doctor on ${name} says ${text}`, async () =>
      text.test((await mesh.stage.kairos(name, ['doctor', '--all'])).stdout),
    )

  before(async function () {
    this.timeout(4 * LONGEST_START_MS)
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 200)
    await Promise.all(['alpha', 'beta'].map((name) => mesh.run(name, PATIENT)))
    await mesh.join('second', 'alpha', 'full')
    await mesh.run('second', PATIENT)
    earlier = await epochThat('counts three reports', ({ reports }) => reports === 3)
    await eventually('the second node votes', async () => (await mesh.chain('second'))?.role === 'validator')
    await mesh.join('sensor', 'alpha', 'light')
    await mesh.run('sensor', PATIENT)
  })
  after(() => mesh.close())

  it('counts a light node as a site, and shows it on the nodes of every cell', async () => {
    const epoch = await epochThat('counts four sites', ({ reports }) => reports === 4)
    expect(alphaIn(epoch)).to.include({ sites: 3, reports: 3, counted: 3 })
    expect(alphaIn(epoch)!.signers).to.have.members(['alpha', 'second'])
    expect(epoch.decision.reporting).to.equal(1)
    for (const name of ['alpha', 'beta', 'sensor'])
      await eventually(`${name} weighs the sensor`, async () => {
        const { reports, global } = await mesh.stage.json<CoherenceDocument>(name, ['coherence'])
        return global.weightReporting === 1 && reports.find((row) => row.name === 'sensor')?.weight === 1 / 3
      })
    await doctorSays('sensor', /epoch \d+ counted the report of this node/)
  })

  it('proves to a third party that a report was counted, and none in an epoch that lacks it', async () => {
    const { height } = await epochThat('counts four sites', ({ reports }) => reports === 4)
    const file = mesh.stage.path('epoch')
    await mesh.stage.did('beta', ['epoch', 'export', String(height), '--report', 'sensor', '-o', file])
    const { recomputed, report } = await mesh.stage.json<any>('beta', ['epoch', 'verify', file])
    expect({ recomputed, ...report }).to.include({ recomputed: true, cell: 'alpha', counted: true })

    const content = decodeExport(await readFile(file))
    const last = content.report!.length - 1
    await writeFile(file, encodeExport({ ...content, report: content.report!.with(last, content.report![last]! ^ 1) }))
    expect((await mesh.stage.kairos('beta', ['epoch', 'verify', file])).stderr).to.include('is not in any summary')

    await rm(file)
    const old = ['epoch', 'export', String(earlier.height), '-o', file]
    expect((await mesh.stage.kairos('beta', [...old, '--report', 'sensor'])).stderr).to.include('E_REPORT_ABSENT')
    await mesh.stage.did('beta', old)
    expect(await mesh.stage.json('beta', ['epoch', 'verify', file])).to.include({ recomputed: true })
  })

  it('anchors the journals of full and light sites in an epoch', async () => {
    for (const name of ['second', 'sensor']) {
      const [proof, epoch] = [mesh.stage.path(`${name}.proof`), mesh.stage.path(`${name}.epoch`)]
      const { index } = await mesh.stage.json<{ index: number }>(name, ['memory', new Date().toISOString()])
      const prove = ['journal', 'prove', String(index), '-o', proof, '--epoch', epoch]
      await eventually(
        `an epoch fixes an entry of ${name}`,
        async () => (await mesh.stage.kairos(name, prove)).code === 0,
      )
      await mesh.stage.did('beta', ['journal', 'verify', proof, '--epoch', epoch])
    }
  })

  it('tells a site that is on another rhythm why it is not counted', async () => {
    await mesh.end('sensor')
    await mesh.run('sensor', { ...PATIENT, KAIROS_SIGNAL_PERIOD_S: '0.25' })
    await doctorSays('sensor', /did not count the report of this node: its rhythm \(4 Hz\)/)
  })

  it('keeps the share of a dead light site at zero until a command removes the site', async () => {
    const remove = () => mesh.stage.kairos('alpha', ['validator', 'remove-site', 'sensor'])
    expect((await remove()).stderr).to.include('E_SITE_REPORTS')
    await mesh.end('sensor')
    await doctorSays('alpha', /silent and count as zero: sensor/)
    const lacking = await epochThat('lacks the sensor', (epoch) => alphaIn(epoch)?.reports === 2)
    expect(alphaIn(lacking)!.sites).to.equal(3)
    expect((await remove()).code).to.equal(0)
    await epochThat('is whole again', (epoch) => alphaIn(epoch)?.sites === 2 && epoch.decision?.reporting === 1)
  })

  it('leaves a trace of that removal in the log of the other full node', async () => {
    const lines = (await mesh.logOf('second')).split('\n')
    expect(lines.find((line) => line.includes('signal sites were removed from the cell'))).to.include('sensor')
  })
})
