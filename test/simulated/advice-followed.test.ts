import { readFile, writeFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { formatCommand } from '../../protocols/shared/advice.ts'
import { findAdvice, toWords } from '../helpers/advice.ts'
import { Household } from '../helpers/cell/household.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually } from '../helpers/processes.ts'

describe('the action that doctor prints ends its finding', function () {
  this.timeout(300_000)
  let mesh: Household
  let desk: string
  beforeEach(async () => {
    mesh = await Household.open()
    desk = 'desk'
    await mesh.did(desk, 'init', '--name', desk, '--profile', 'test', '-q')
  })
  afterEach(() => mesh.close())

  const findProblem = (check: string) => findAdvice((...args) => mesh.kairos(desk, ...args), check)

  async function runWith(settings: Record<string, string>): Promise<void> {
    for (const [key, value] of Object.entries(settings)) await mesh.did(desk, 'config', 'set', key, value)
    await mesh.run(desk)
  }

  /** Takes the first action of a finding that is for this node. @param values - for the words in capitals */
  async function follow(check: string, values = {}, byHand?: () => Promise<unknown>): Promise<void> {
    const { remedy, actions } = await eventually(`doctor finds "${check}"`, () => findProblem(check))
    const action = actions.find(({ on }) => on === 'here')
    const { verb, needs } = action
    await byHand?.()
    if (verb !== 'run') {
      expect(remedy).to.include(formatCommand(action))
      await mesh.did(desk, ...toWords(action, values))
    }
    if (needs !== undefined) await mesh.end(desk).then(() => mesh.run(desk))
    await eventually(`"${check}" ends`, async () => (await findProblem(check)) === undefined)
  }

  describe('about a disk', () => {
    it('when pins fill the quota', async () => {
      await runWith({ 'content.quota_bytes': '2000000' })
      await mesh.stage.did(desk, ['add', '-', '--pin', '--wait'], { input: 'x'.repeat(950_000) })
      await mesh.stage.did(desk, ['add', '-', '--pin', '--wait'], { input: 'y'.repeat(900_000) })
      await follow('quota', { BYTES: '4000000' })
    })

    it('when repair is off', async () => {
      await runWith({ 'pins.repair': 'false' })
      await follow('pin repair')
    })

    it('when epochs are kept for ever', async () => {
      await runWith({ 'mesh.keep_epochs': '0', 'content.epoch_share': '0' })
      await follow('pinned epochs', { COUNT: '10000' })
    })

    it('when the socket cannot be made', async () => {
      desk = 'd'.repeat(100)
      await mesh.did(desk, 'init', '--name', 'deep', '--profile', 'test', '-q')
      await runWith({})
      await follow('socket')
    })
  })

  describe('about a network', () => {
    it('when nearly all connections are in use', async () => {
      await runWith({ 'network.max_connections': '1' })
      await mesh.join('lamp', desk, '--role', 'light', '--allow', 'all')
      await follow('connections')
    })

    it('when no router maps a port', async () => {
      await runWith({ 'network.upnp': 'true' })
      await follow('port mapping')
    })

    it('when the node listens on no address', async () => {
      await mesh.did(desk, 'config', 'set', 'network.listen', '/p2p-circuit')
      const node = await mesh.stage.run(desk)
      const { actions } = await findProblem('listening')
      await mesh.did(desk, ...toWords(actions[0], { ADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()}` }))
      await node.stop()
      await mesh.stage.run(desk)
      expect(await findProblem('listening')).to.equal(undefined)
    })

    it('when the only peer has another address', async () => {
      await runWith({})
      await mesh.join('nas', desk)
      await mesh.signers(desk, [desk, 'nas'])
      for (const name of ['nas', desk]) await mesh.end(name)
      for (const name of ['nas', desk])
        await mesh.stage.run(name, { KAIROS_NETWORK_LISTEN: `/ip4/127.0.0.1/tcp/${await freePort()}` })
      const { addresses } = await mesh.json('nas', 'id')
      await follow('cell', { ADDRESS: addresses[0] })
    })
  })

  describe('about a sensor', () => {
    const phases = Array.from({ length: 200 }, (_, k) => k / 50).join('\n')

    it('when its recording has a bad line', async () => {
      const file = mesh.stage.path('phases.csv')
      await writeFile(file, `phase\n0\noops\n${phases}\n`)
      await runWith({
        'signal.source': 'recording',
        'signal.path': file,
        'signal.loop': 'true',
        'signal.rate_hz': '100',
      })
      await follow('signal', {}, () => writeFile(file, `phase\n${phases}\n`))
    })

    it('when its clock is ahead', async () => {
      for (const [key, value] of Object.entries({ source: 'stdin', rate_hz: '100', time_column: 'time' }))
        await mesh.did(desk, 'config', 'set', `signal.${key}`, value)
      /** Starts the node, and sends it three seconds of readings whose times are a minute ahead. */
      async function runBesideSensor() {
        const node = await mesh.stage.runApart(desk, [], { keepStdin: true })
        node.stdin.write('time,phase\n')
        const startS = Date.now() / 1000 + 60
        for (let k = 0; k < 300; k++) {
          node.stdin.write(`${(startS + k / 100).toFixed(2)},${k / 50}\n`)
          await delay(10)
        }
        return node
      }
      const countSamples = async () => (await mesh.json(desk, 'coherence')).signal.samples
      const node = await runBesideSensor()
      const { message, actions } = await findProblem('signal')
      expect(message).to.include('in the future')
      expect(await countSamples()).to.equal(0)
      await mesh.did(desk, ...toWords(actions[0]))
      await node.stop()
      await runBesideSensor()
      expect(await findProblem('signal')).to.equal(undefined)
      expect(await countSamples()).to.be.above(0)
    })

    it('when too few operators have one', async () => {
      const operators = await Operators.open()
      const findLack = () => findAdvice((...args) => operators.stage.kairos('alpha', args), 'reports')
      try {
        await operators.found(['alpha', 'beta'])
        await operators.run('alpha', { KAIROS_SIGNAL_PERIOD_S: '1' })
        await operators.run('beta', { KAIROS_SIGNAL_SOURCE: 'none' })
        const [action] = await eventually('doctor names the operator', async () => (await findLack())?.actions)
        const values = { NAME: 'mains', SOURCE: '--push', FREQUENCY: '1Hz' }
        const { url, token } = await operators.stage.json(action.names[0], toWords(action, values))
        await eventually('"reports" ends', async () => {
          for (let count = 0; count < 10; count++) {
            const body = `wave value=${Math.sin((2 * Math.PI * Date.now()) / 1000)}`
            await fetch(url, { method: 'POST', headers: { authorization: `Token ${token}` }, body })
            await delay(100)
          }
          return (await findLack()) === undefined
        })
      } finally {
        await operators.close()
      }
    })

    it('when it sends too many series', async () => {
      await runWith({ 'readings.max_series': '1' })
      const secret = (await mesh.did(desk, 'signal', 'add', 'home', '--push', '--series', '--keep', '1d', '-q')).trim()
      const push = async () => {
        const api = (await readFile(mesh.stage.path(desk, 'api'), 'utf8')).trim()
        const init = { method: 'POST', headers: { authorization: `Token ${secret}` }, body: 'a value=1\nb value=2' }
        return (await fetch(`${api}/api/v2/write`, init)).status
      }
      await push()
      await follow('readings of home', { COUNT: '2' })
      expect(await push()).to.equal(204)
    })
  })
})
