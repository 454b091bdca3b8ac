import { appendFile } from 'node:fs/promises'
import { expect } from 'chai'
import { eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'

const CONFIG = 'signal: {source: stdin, rate_hz: 50, period_s: 1}\nmaster: {tau_max: 3}\n'

describe('the signal default, from sensors without times', function () {
  this.timeout(2 * LONGEST_START_MS)
  let stage: Stage
  const sensors: NodeJS.Timeout[] = []

  /** The wave runs 10 % faster than the configured rhythm. The sensor starts `late` samples after a whole second. */
  async function start(name: string, late: number) {
    await appendFile(stage.path(name, 'config.yaml'), CONFIG)
    const { stdin } = await stage.runApart(name, [], { keepStdin: true })
    stdin.on('error', () => undefined).write('phase\n')
    let k = Math.floor(Date.now() / 1000 - 1) * 50 + late
    const write = () => {
      for (; k * 20 <= Date.now(); k++) stdin.write(`${(2 * Math.PI * ((k % 500) / 50) * 1.1).toFixed(4)}\n`)
    }
    sensors.push(setInterval(write, 10))
  }

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await start('one', 0)
    const ticket = await stage.did('one', ['invite', '--role', 'full', '-q'])
    await stage.did('two', ['join', ticket.trim(), '--name', 'two', '--profile', 'test'])
    await start('two', 25)
  })
  after(async () => {
    for (const sensor of sensors) clearInterval(sensor)
    await stage.close()
  })

  it('is together when both sites drift alike', async () => {
    const text = await eventually('the sites are together', async () => {
      const said = await stage.did('one', ['coherence', '-l'])
      return /^together: +(0\.9[5-9]|1\.0).* \(2 of 2 sites\)/m.test(said) && said
    })
    expect(text).to.match(/ANGLE[^]*\d°/)
    const { sites } = await stage.json('one', ['signal', 'default'])
    expect(sites.map(({ value }) => value)).to.deep.equal([null, null])
  })

  it('keeps its phase although one sensor started half a period late', async () => {
    await eventually('there is no lag, and the reports point the same way', async () => {
      const { sites } = await stage.json('one', ['signal', 'default'])
      const { reports } = await stage.json('one', ['coherence'])
      const [a, b] = reports.map(({ t }) => Math.atan2(t[1], t[0]))
      return Math.abs(sites[1].lag?.degrees) < 15 && Math.cos(a - b) > 0.8
    })
  })

  it('is named as stalled when a sensor stops and keeps its pipe open', async () => {
    clearInterval(sensors[1])
    const doctor = async (node) => (await stage.kairos(node, ['doctor', '--all'])).stdout
    await eventually('its node says so', async () => /^WARN +signal: stalled/m.test(await doctor('two')))
    await eventually('the other node says so', async () => /signal default: stalled at two/.test(await doctor('one')))
  })
})
