import { clockOff } from '../../helpers/cell/cell-faults.ts'
import { document, eventually, Stage } from '../../helpers/processes.ts'

const PROFILE = ['--profile', 'test', '-q']
const PERIOD_MS = 2000
const STEP_MS = 20
const AHEAD_MS = PERIOD_MS / 4
const SIGNAL = {
  KAIROS_SIGNAL_SOURCE: 'stdin',
  KAIROS_SIGNAL_RATE_HZ: String(1000 / STEP_MS),
  KAIROS_SIGNAL_PERIOD_S: String(PERIOD_MS / 1000),
  KAIROS_SIGNAL_TIME_COLUMN: 'time',
  KAIROS_MASTER_TAU_MAX: '1',
}

/** Writes the true phase of a wave, stamped by a clock that is `aheadMs` ahead. */
function sense(stdin, aheadMs: number): NodeJS.Timeout {
  let at = STEP_MS * Math.ceil(Date.now() / STEP_MS)
  stdin.on('error', () => undefined).write('time,phase\n')
  return setInterval(() => {
    for (; at <= Date.now(); at += STEP_MS)
      stdin.write(`${((at + aheadMs) / 1000).toFixed(2)},${(2 * Math.PI * (at % PERIOD_MS)) / PERIOD_MS}\n`)
  }, STEP_MS)
}

describe('two sites that hear the same wave', () => {
  let stage
  const sensors = []
  after(async () => {
    for (const sensor of sensors) clearInterval(sensor)
    await stage.close()
  })

  it('agree, although the clock of the second is a quarter period ahead, and doctor names that clock', async () => {
    stage = await Stage.open()
    const run = async (name, aheadMs) => {
      const { stdin } = await stage.runApart(name, [], {
        env: { ...SIGNAL, ...clockOff(aheadMs / 60_000) },
        keepStdin: true,
      })
      sensors.push(sense(stdin, aheadMs))
    }
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    await run('one', 0)
    const ticket = (await stage.did('one', ['invite', '--role', 'full', '-q'])).trim()
    await stage.did('two', ['join', ticket, '--name', 'two', ...PROFILE])
    await run('two', AHEAD_MS)

    await eventually(
      'two is in step',
      async () => ((await document(stage.path('two'), 'time')).boundMs ?? Infinity) < 100,
    )
    await eventually('doctor names the clock', async () =>
      /machine clock.*is \d+ ms ahead/.test((await stage.kairos('two', ['doctor', '--all'])).stdout),
    )
    await eventually(
      'both report, and the mesh is coherent',
      async () => {
        const fresh = JSON.stringify(await document(stage.path('one'), 'coherence')).match(/"state":"fresh"/g) ?? []
        const text = await stage.did('one', ['coherence', '-l'])
        return fresh.length >= 2 && /^mesh:.*\|T\|² (0\.9[5-9]|1\.0)/m.test(text)
      },
      60_000,
    )
  })
})
