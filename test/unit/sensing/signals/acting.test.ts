import { PassThrough } from 'node:stream'
import { expect } from 'chai'
import { behindMs, fittedBreath } from '../../../../node/extras/app/page/browser/rooms/practice/fitted.ts'
import { createIo } from '../../../../node/base/cli/io.ts'
import { Beats, nextBeat } from '../../../../node/sensing/signals/acting/beats.ts'
import { CommandRunner } from '../../../../node/sensing/signals/acting/exec.ts'
import { checkSettings } from '../../../../node/sensing/signals/settings.ts'

describe('the beats of a signal', () => {
  it('are neither repeated nor skipped when the phase is corrected, and go on when mesh time goes back', () => {
    const [given, state] = [[] as number[], { nowS: 100.5, turns: 0 }]
    const beats = new Beats({
      nowS: () => state.nowS,
      rhythm: () => ({ motion: { timeS: 0, turns: state.turns, hertz: 1 }, rhythmHz: 1 }),
      onBeat: (timeS) => given.push(Number(timeS.toFixed(3))),
    })
    const steps = [
      [101, 0],
      [101.05, -0.1],
      [101.1, -0.1],
      [102.05, -0.1],
      [102.06, 0],
      [50.5, 0],
      [51, 0],
    ]
    for (const [nowS, turns] of steps) {
      Object.assign(state, { nowS, turns })
      beats.update()
    }
    beats.stop()
    expect(given).to.deep.equal([101, 102, 51])
  })

  it('come once a second for a fast rhythm, on a crest', () => {
    const motion = { timeS: 0, turns: 0.25, hertz: 50 }
    expect(nextBeat({ motion, rhythmHz: 50 }, 7.3)).to.be.closeTo(7.995, 1e-9)
  })

  it('pace a breath that lasts a whole number of them', () => {
    expect(fittedBreath([4, 0, 6, 0], 1 / 12)).to.deep.equal([4.8, 0, 6 * 1.2, 0])
    expect(fittedBreath([5, 0, 5.4, 0], 1).reduce((a, b) => a + b)).to.be.closeTo(10, 1e-9)
    expect(behindMs({ time: 61_250, frequencyHz: 1 }, 1, 10_000, 60_900)).to.be.closeTo(250, 1e-6)
  })
})

describe('the command of --exec', () => {
  const row = (type: string, more = {}) => ({
    type,
    signal: 'a',
    time: 5,
    locked: true,
    lag: null,
    frequencyHz: 1,
    ...more,
  })
  async function run(command: string, rows: object[]) {
    const [stdout, stderr] = [new PassThrough(), new PassThrough()]
    const io = createIo(
      { stdout, stderr, env: process.env } as never,
      () => ({ progress: false }),
      new AbortController().signal,
    )
    const runner = new CommandRunner(io, command)
    for (const one of rows) runner.add(one as never)
    await runner.idle()
    const [out, notes] = [stdout, stderr].map((stream) => String(stream.read(stream.readableLength) ?? ''))
    return { out, notes, failures: runner.failures }
  }

  it('gets values only through its environment', async () => {
    const signal = '$(echo run); `echo run` "{}'
    expect((await run('printf %s "$SIGNAL_NAME"', [row('lock', { signal })])).out).to.equal(signal)
  })

  it('gets every change in order, also if it fails or is too slow for the beats', async () => {
    const rows = [row('beat'), row('beat'), row('lock', { locked: false }), row('beat'), row('lock')]
    const { out, notes, failures } = await run('echo $SIGNAL_EVENT $SIGNAL_STATE; exit 3', rows)
    expect(out).to.equal('beat locked\nlock unlocked\nlock locked\n')
    expect(notes).to.contain('misses beats').and.to.contain('exit code 3')
    expect(failures).to.equal(3)
  })
})

describe('the settings of oscillators and of --publish', () => {
  const oscillator = { name: 'a', oscillator: true, rhythmHz: 1 }
  const sensor = { name: 'a', level: true, mqtt: 'mqtt://localhost/hall/#' }
  for (const [settings, message] of [
    [{ name: 'a', oscillator: true }, 'needs a rhythm'],
    [{ ...oscillator, chain: true }, 'cannot feed the chain'],
    [{ ...oscillator, keepS: 5 }, '--keep does not apply'],
    [{ ...oscillator, timeField: 't' }, '--time-field does not apply'],
    [{ ...oscillator, publish: 'http://localhost/a' }, 'address of the broker'],
    [{ ...oscillator, publish: 'mqtt://localhost/a/#' }, 'topic of --publish'],
    [{ ...sensor, startDegrees: 5 }, 'only an oscillator'],
    [{ ...sensor, publish: 'mqtt://localhost/hall/out' }, 'would read what it publishes'],
  ] as const)
    it(`are refused with "${message}"`, () => expect(() => checkSettings(settings)).to.throw(message))

  it('may publish beside the topic that is read', () => {
    expect(() =>
      checkSettings({ ...sensor, mqtt: 'mqtt://localhost/hall', publish: 'mqtt://localhost/hall' }),
    ).not.to.throw()
  })
})
