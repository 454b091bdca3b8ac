import { expect } from 'chai'
import { document, eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { PushedWaves } from '../../helpers/sensing/pushed-waves.ts'

const PROFILE = ['--profile', 'test', '-q']
const PATIENT = { KAIROS_PHASE_STALE_PERIODS: '8' }
const ORIGIN = Math.floor(Date.now() / 1000)

describe('an outage at one of two sites, on whose line a little voltage remains', function () {
  this.timeout(2 * LONGEST_START_MS)
  let stage, sensors, south
  let darkAt = Infinity
  const volts = (time: number): number => 325 * Math.cos(2 * Math.PI * 50.01 * (time - ORIGIN))
  const did = (node: string, line: string) => stage.did(node, line.split(' '))
  const json = (node: string, line: string) => stage.json(node, line.split(' '))
  const waitFor = (node: string, path: string, find: (answer) => unknown) =>
    eventually(
      `${path} at ${node} has what is awaited`,
      async () => {
        const answer = await document(stage.path(node), path)
        return (answer && find(answer)) ?? false
      },
      LONGEST_START_MS,
    )
  const findLoss = ({ siteEvents }) => siteEvents.find(({ name, voltageLost }) => name === 'south' && voltageLost)

  before(async () => {
    stage = await Stage.open()
    await stage.did('north', ['init', '--name', 'north', ...PROFILE])
    await stage.run('north', PATIENT)
    const ticket = (await did('north', 'invite --role light --allow all -q')).trim()
    await stage.did('south', ['join', ticket, '--name', 'south', ...PROFILE])
    south = await stage.run('south', PATIENT)
    sensors = new PushedWaves(stage, 200)
    await sensors.start({ north: volts, south: (time: number) => (time < darkAt ? 1 : 0.05) * volts(time) })
    await waitFor('north', 'signals/mains/events', ({ isSigning }) => isSigning)
    await waitFor('north', 'epochs/show', ({ frequency }) => frequency)
    darkAt = Date.now() / 1000
  })
  after(async () => {
    await sensors?.stop()
    await stage?.close()
  })

  it('is listed at both nodes as that site’s word, alerted, and proved to a stranger', async () => {
    await waitFor('south', 'signals/mains/events', findLoss)
    const { height, voltageLost } = await waitFor('north', 'signals/mains/events', findLoss)
    expect(Date.parse(voltageLost) / 1000).to.be.closeTo(darkAt, 0.1)
    expect(await did('north', 'signal events mains')).to.match(
      /agreed on no event[^]*only that site’s word[^]*\nsouth .* lost +\d+\n.*--report south/,
    )
    const { meshId } = await json('north', 'id')
    const verify = async (flags: string): Promise<string> => {
      const proof = stage.path(`proof${flags.length}`)
      await did('north', `epoch export ${height} -o ${proof}${flags}`)
      return did('stranger', `epoch verify ${proof} --genesis ${meshId}`)
    }
    expect(await verify('')).to.match(new RegExp(`site’s word: +1 site of the cell .*voltage lost at ${voltageLost}`))
    expect(await verify(' --report south')).to.match(/site’s word: +12D3\w+ says: .*voltage lost/)
    await waitFor('north', 'alerts', ({ alerts }) => alerts.find(({ id }) => id === 'voltage/south'))
  })

  it('keeps its baseline across a restart, and ends once the site is told of a new sensor', async () => {
    await south.stop()
    await stage.run('south', PATIENT)
    await waitFor('south', 'signals/mains', ({ input }) => input.problem?.includes('a tenth of its usual 325'))
    expect(findLoss(await json('north', 'signal events mains'))).to.not.have.property('end')
    await did('south', 'signal set mains --push')
    await waitFor('north', 'signals/mains/events', (listed) => findLoss(listed).end)
  })
})
