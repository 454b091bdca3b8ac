import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { decodeStamp, stampFile } from '../../../node/mesh/time-api/stamp.ts'
import { clockOff } from '../../helpers/cell/cell-faults.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { document, eventually } from '../../helpers/processes.ts'

const AHEAD_MS = 500
const ENV = {
  KAIROS_TIME_UDP_LISTEN: '127.0.0.1:0',
  KAIROS_TIME_HOST_ERROR_MS: '600',
}

describe('two validators, the second of which has its clock half a second ahead', function () {
  this.bail(true)
  let mesh, stage
  const time = (name) => stage.json(name, ['time'])
  const finding = async (name) =>
    JSON.parse((await stage.kairos('two', ['doctor', '--json'])).stdout).findings.find(({ check }) => check === name)
  const inStep = (name) =>
    eventually(`${name} is in step`, async () => {
      const reading = await time(name)
      return reading.state === 'in step' && reading.boundMs < 100 && reading
    })

  before(async () => {
    mesh = await Operators.open()
    stage = mesh.stage
    await mesh.found(['one', 'two'])
    await mesh.run('one', ENV)
    await mesh.runApart('two', { ...ENV, ...clockOff(AHEAD_MS / 60_000) })
  })
  after(() => mesh.close())

  it('meet in the middle, and agree within their bounds', async () => {
    await eventually('one measures two by UDP', async () => {
      const [source] = (await stage.json('one', ['time', 'sources'])).sources
      return source?.state === 'in step' && source.via === 'udp'
    })
    await inStep('one')
    const { hostAheadMs, utcBoundMs } = await inStep('two')
    expect(hostAheadMs).to.be.closeTo(AHEAD_MS / 2, 100)
    expect(utcBoundMs).to.be.at.least(600 + Math.abs(hostAheadMs) - 1)
    const [before, between, after] = [await time('one'), await time('two'), await time('one')]
    expect(between.latest).to.be.at.least(before.earliest)
    expect(between.earliest).to.be.at.most(after.latest)
    expect(await stage.did('two', ['time'])).to.match(/^\S+\.\d{6}Z ± .* ms; UTC ± .*; this machine is \d+ ms ahead\n$/)
  })

  it('show the clock in doctor, status and metrics', async () => {
    expect(await finding('mesh clock')).to.include({ ok: true })
    expect((await stage.kairos('two', ['status', '-l'])).stdout).to.match(/time: .*±/)
    expect(await mesh.metrics('two')).to.match(/^kairos_time_host_offset_seconds 0\.[123]/m)
  })

  it('stamp a file, and a stranger verifies the stamp but no altered one', async () => {
    const [file, proof] = [stage.path('report'), stage.path('report.stamp')]
    await writeFile(file, 'a report')
    const before = Date.now()
    await eventually('the file is stamped', async () => (await stage.kairos('two', ['time', 'stamp', file])).code === 0)
    const trust = ['--genesis', (await stage.json('one', ['status'])).meshId]
    const verified = await stage.json('stranger', ['time', 'verify', file, ...trust])
    expect(verified).to.include({ isUtc: true, power: 1 })
    expect(Date.parse(verified.existedBy)).to.be.above(before)

    const refusal = async (bytes, content = file) => {
      await writeFile(stage.path('altered'), bytes)
      return (await stage.kairos('stranger', ['time', 'verify', content, stage.path('altered'), ...trust])).stderr
    }
    const bytes = await readFile(proof)
    const stamp = decodeStamp(new Uint8Array(bytes))
    const [first] = stamp.signatures
    const backdated = stamp.signatures.map((one) => ({ ...one, earliest: 0, latest: 1 }))
    for (const signatures of [backdated, [first, first], []])
      expect(await refusal(stampFile.encode({ ...stamp, signatures }))).to.include('E_STAMP_INVALID')
    expect(await refusal(bytes, proof)).to.include('other content')
    expect(await refusal(bytes.subarray(0, 200))).to.include('E_STAMP_FILE')
  })

  it('do not go backwards when one is killed and comes back with its clock an hour behind', async () => {
    const { unixMs } = await time('two')
    await mesh.kill('two')
    await mesh.runApart('two', { ...ENV, ...clockOff(-60) })
    let last = unixMs
    await eventually('two has a bound again', async () => {
      const reading = await document(stage.path('two'), 'time')
      expect(reading.unixMs).to.be.at.least(last)
      last = reading.unixMs
      return reading.boundMs !== null
    })
    const { hostAheadMs } = await time('two')
    expect(hostAheadMs).to.be.closeTo(-3_600_000, 1000)
    expect((await finding('machine clock')).message).to.include('60 minutes behind')
  })
})
