import { expect } from 'chai'
import mqtt from 'mqtt'
import { makeWavePhase } from '../../../bootstrap/recording/wave.ts'
import { MOSQUITTO, startMosquitto } from '../../helpers/servers/mosquitto.ts'
import { freePort } from '../../helpers/ports.ts'
import { document, eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { PushedWaves } from '../../helpers/sensing/pushed-waves.ts'

const PROFILE = ['--profile', 'test', '-q']
const PATIENT = { KAIROS_PHASE_STALE_PERIODS: '8' }
const ORIGIN = Math.floor(Date.now() / 1000)
const DIP = makeWavePhase([0, -0.6, -0.6, 0])

describe('the events of a new mesh', function () {
  this.timeout(2 * LONGEST_START_MS)
  let stage, sensors, north
  const at = { dip: ORIGIN + 1e6, split: Infinity }
  const wave = (offsetHz: number) => (time: number) =>
    325 * Math.cos(2 * Math.PI * (50 * (time - ORIGIN) + offsetHz * Math.max(0, time - at.split)) + DIP(time - at.dip))
  const did = (node: string, line: string) => stage.did(node, line.split(' '))
  const json = (node: string, line: string) => stage.json(node, line.split(' '))
  const waitFor = (what: string, path: string, holds: (answer) => unknown) =>
    eventually(
      what,
      async () => {
        const answer = await document(stage.path('north'), path)
        return answer !== undefined && Boolean(holds(answer)) && answer
      },
      LONGEST_START_MS,
    )

  before(async () => {
    stage = await Stage.open()
    await stage.did('north', ['init', '--name', 'north', ...PROFILE])
    north = await stage.run('north', PATIENT)
    await stage.did('south', [
      'join',
      (await did('north', 'invite --role light --allow all -q')).trim(),
      '--name',
      'south',
      ...PROFILE,
    ])
    await stage.run('south', PATIENT)
    sensors = new PushedWaves(stage, 200)
    await sensors.start({ north: wave(0), south: wave(1) }, ['--keep', '1d'])
  })
  after(async () => {
    await sensors?.stop()
    await stage?.close()
  })

  it('are signed without a motion', async () => {
    await waitFor('the sites are locked', 'epochs/show', ({ frequency }) => frequency)
    await waitFor('events are signed', 'signals/mains/events', ({ isSigning }) => isSigning)
    await waitFor('both sites track', 'signals/mains', ({ sites }) => sites.every(({ frequency }) => frequency))
  })

  it('are announced, journalled, listed, alerted and proved', async () => {
    at.dip = Date.now() / 1000
    const { events } = await waitFor('the event has ended', 'signals/mains/events', (one) => one.events[0]?.end)
    expect(events).to.have.length(1)
    expect(Date.parse(events[0].start) / 1000).to.be.closeTo(at.dip, 0.3)
    expect(await did('north', 'signal events mains')).to.match(/ 49\.40\d Hz +50\.000 Hz +0\.[56]\d\d Hz\/s +- +\d+\n/)
    await did('north', `epoch export ${events[0].height} -o ${stage.path('proof')}`)
    const { meshId } = await json('north', 'id')
    const { epoch } = await json('stranger', `epoch verify ${stage.path('proof')} --genesis ${meshId}`)
    expect({ ...epoch.event, height: epoch.height }).to.eql(events[0])
    expect(await did('south', 'journal ls --from 10m --kind event --json')).to.match(
      /"disturbance"[^]*"lowestHz": ?49\.(39|4)/,
    )
    await eventually('the alert is raised', async () => (await did('north', 'alerts history')).includes('frequency'))
  })

  it('name both sides of a split, whose time --only-locked leaves out', async () => {
    at.split = Date.now() / 1000
    const { split } = await waitFor('an epoch names the split', 'epochs/show', (epoch) => epoch.split)
    expect(split.map(({ hz, named }) => `${named[0].name} ${hz.toFixed(2)}`)).to.eql(['south 51.00', 'north 50.00'])
    const listTimes = async (flags: string): Promise<number[]> => {
      const rows = (await did('north', `signal export mains --site north --step 1s${flags}`)).trim().split('\n')
      return rows.slice(1).map((row) => Date.parse(row.split(',')[0]) / 1000)
    }
    const token = (await did('north', 'token create reader --allow readings.read:mains -q')).trim()
    const [all, locked] = [await listTimes(''), await listTimes(` --only-locked --token ${token}`)]
    expect(locked[0]! - all[0]!).to.be.within(30, 36)
    expect([locked.at(-1)! < at.split + 3, all.at(-1)! > at.split + 6]).to.eql([true, true])
  })

  it('stay listed after a restart, as the deep Master keeps its hour', async () => {
    const { deepMaster } = await json('north', 'signal mains')
    expect(deepMaster.lockedShare).to.be.above(0).and.below(1)
    await north.stop()
    await stage.run('north', PATIENT)
    expect((await json('north', 'signal mains')).deepMaster.spanS).to.be.at.least(deepMaster.spanS)
    expect((await json('north', 'signal events mains')).events).to.have.length(1)
  })

  it('reach a broker as disturbances, without the beats of a signal that has no lock', async function () {
    if (MOSQUITTO === undefined) return this.skip()
    const port = await freePort()
    const stop = await startMosquitto(stage.path('mosquitto.conf'), port)
    const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, { reconnectPeriod: 0 })
    try {
      const last = {}
      client.on('message', (topic, payload) => (last[topic] = String(payload)))
      await client.subscribeAsync('hall/#')
      await did('north', `signal set mains --rhythm 47-53Hz --publish mqtt://127.0.0.1:${port}/hall --only-locked`)
      const watched = did('north', 'signal watch mains --disturbances --beats --only-locked -n 2')
      expect(await did('north', 'signal watch mains --beats -n 3')).to.include(' beat')
      sensors.waves.set('north', () => 0)
      const { disturbance } = JSON.parse(await eventually('the disturbance arrives', () => last['hall/disturbance']))
      expect([disturbance.kind, last['hall/beat']]).to.eql(['voltage', undefined])
      expect(await watched).to.include('is disturbed: the voltage fell to 0 %')
    } finally {
      await client.endAsync(true)
      await stop()
    }
  })
})
