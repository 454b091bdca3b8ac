import { execFileSync, spawn } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { analyze } from '../../node/sensing/coherence/index.ts'
import { ByteReader } from '../../node/sensing/inputs/wav/byte-reader.ts'
import { Wav } from '../../node/sensing/inputs/wav/wav.ts'
import { COMMAND, encodeCommand } from '../../node/sensing/signals/inputs/pmu/frames.ts'
import { PmuSession } from '../../node/sensing/signals/inputs/pmu/session.ts'
import { choosePorts } from '../../bootstrap/local-mesh/ports.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { makeConfiguration, makeData, STATION } from '../helpers/sensing/pmu.ts'
import { requireProgram } from './programs.ts'
import { installPython } from './python.ts'

/** Sends 30 s of 59.3 Hz as rectangular integers, then a new configuration, and then polar floats until a file appears. */
const PMU = `
import cmath, collections, collections.abc, logging, math, multiprocessing, os, sys, time
multiprocessing.set_start_method('fork')
collections.Sequence = collections.abc.Sequence
from pyc37.frame import ConfigFrame2, DataFrame
from pyc37.pmu import Pmu
logging.disable()
def configure(is_float):
    return ConfigFrame2(7, 1000000, 1, 'Station A', 7734, (is_float,) * 4, 2, 1, 1, ['I1', 'VA'] + ['other'] * 17,
        [(45776, 'i'), (1000, 'v')], [(1, 'pow')], [(0, 0xffff)], 60, 1, 30)
def measure(k, is_float):
    z = cmath.rect(120, -2 * math.pi * 0.7 * k / 30)
    phasor = cmath.polar(z) if is_float else (round(100 * z.real), round(100 * z.imag))
    frame = DataFrame(7, ('ok', True, 'timestamp', False, False, False, 0, '<10', 0), [(1, 0), phasor], 0, 0, [1], [1], configure(is_float))
    frame.set_soc(start + k // 30)
    frame.set_frasec(round(k % 30 * 1e6 / 30) or 1)
    return frame.convert2bytes()
pmu = Pmu(ip='127.0.0.1', port=int(sys.argv[1]), set_timestamp=False)
pmu.set_configuration(configure(False))
pmu.run()
deadline = time.time() + 120
is_on = lambda: time.time() < deadline and not os.path.exists(sys.argv[2])
while is_on() and not pmu.clients: time.sleep(0.05)
start, sent = int(time.time()) - 30, 900
pmu.send(b''.join(measure(k, False) for k in range(sent)) + configure(True).convert2bytes())
while is_on():
    time.sleep(0.25)
    due = int(30 * (time.time() - start))
    pmu.send(b''.join(measure(k, True) for k in range(sent, due)))
    sent = due
for client in pmu.clients: client.kill()
print(sent, flush=True)
os._exit(0)
`

describe('instruments of other projects', () => {
  let stage: Stage
  before(async () => void (stage = await Stage.open()))
  after(() => stage.close())
  const { signal } = new AbortController()

  it('a node reads the PMU of pyc37 through a change of its format', async () => {
    const python = await installPython('pyc37==1.0.2', 'psutil==7.2.2')
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test,small'])
    await stage.run('one')
    const [port] = await choosePorts([0])
    const served = python(PMU, String(port), stage.path('done'))
    try {
      await stage.did('one', ['signal', 'add', 'grid', '--pmu', `tcp://127.0.0.1:${port}`, '--rhythm', '60Hz'])
      const show = () => stage.json('one', ['signal', 'grid'])
      await Promise.race([served, eventually('floats arrive', async () => (await show()).input.readings > 1000)])
      const { input, sites } = await show()
      expect(input).to.include({ reads: 'Station A VA', bad: 0, dropped: 0, problem: null })
      expect(sites[0].frequency.hz).to.be.closeTo(59.3, 0.001)
      expect(sites[0].value).to.be.closeTo(120 * Math.SQRT2, 1)
    } finally {
      await writeFile(stage.path('done'), '')
      await served
    }
  })

  it('tshark accepts our commands, and reads the same phasors in all 16 formats', () => {
    requireProgram('tshark', 'install the Debian package tshark')
    const frames = Array.from({ length: 16 }, (_, format) => [{ ...STATION, format }]).flatMap((stations, k) => [
      makeConfiguration(stations),
      makeData(stations, 1.8e9 + k, { angle: k / 3 - 2.5, magnitude: 100 + k }),
    ])
    const all = [...Object.values(COMMAND).map((command) => encodeCommand(7, command, 1.8e12)), ...frames]
    const input = all.map((frame) => `000000 ${frame.toString('hex').replace(/../g, '$& ')}\n`).join('')
    execFileSync('text2pcap', ['-T', '4712,50000', '-', stage.path('frames')], { input, stdio: 'pipe' })
    const text = String(
      execFileSync('tshark', ['-n', '-r', stage.path('frames'), '-O', 'synphasor'], { stdio: 'pipe' }),
    )
    expect(text.match(/Checksum Status: Good/g)).to.have.length(all.length)
    expect(text)
      .to.match(/data transmission on.*send CFG-2 frame/s)
      .and.not.include('Malformed')
    const theirs = [...text.matchAll(/"VA *", +([\d.]+)V[^\d-]+(-?[\d.]+)/g)]
    const { values, magnitudes } = new PmuSession({ name: 'grid' }).receive(Buffer.concat(frames)).batch
    expect(theirs).to.have.length(16)
    for (const [k, [, volts, degrees]] of theirs.entries()) {
      expect(magnitudes[k] / Math.SQRT2).to.be.closeTo(Number(volts), 0.01)
      expect((180 * values[k]) / Math.PI).to.be.closeTo(Number(degrees), 0.01)
    }
  })

  it('the files and streams of sox are analysed, or refused with their compression', async () => {
    requireProgram('sox', 'install the Debian package sox')
    function run(flags: string, file = stage.path('tone.wav')) {
      const args = [
        '-V0',
        '-n',
        '-r',
        '8000',
        '-t',
        'wav',
        ...flags.split(' '),
        file,
        ...'synth 1 sine 50 vol 0.5'.split(' '),
      ]
      const stdin = ReadableStream.from([execFileSync('sox', args)])
      return analyze({ file, column: '1', periodS: 0.02, window: 40 }, { signal, stdin })
    }
    for (const flags of [
      '-b 8',
      '-b 16 -c 2',
      '-b 16 -B',
      '-b 24 -B',
      '-b 24 -c 5',
      '-b 32',
      '-e float -b 32',
      '-e float -b 64',
    ])
      for (const result of [await run(flags), await run(flags, '-')]) {
        expect(result, flags).to.deep.include({ samples: 8000, warnings: [] })
        expect(Math.abs(result.t[1]), flags).to.be.closeTo(1, 0.001)
      }
    for (const flags of ['-e a-law', '-e u-law', '-e ima-adpcm', '-e ms-adpcm', '-e gsm', '-t flac', '-t ogg'])
      expect(await run(flags).catch(String), flags).to.include('is compressed')
  })

  it('the header of arecord is read in each of its formats', async () => {
    requireProgram('arecord', 'install the Debian package alsa-utils')
    for (const format of ['U8', 'S16_LE', 'S24_LE', 'S24_3LE', 'S32_LE', 'FLOAT_LE']) {
      const recorder = spawn('arecord', ['-q', '-D', 'null', '-f', format, '-r', '8000', '-c', '2'])
      try {
        const wav = await Wav.open(new ByteReader(recorder.stdout), '-')
        expect(wav.header, format).to.include({ rateHz: 8000, channels: 2, isOpenEnded: true })
      } finally {
        recorder.kill('SIGKILL')
        recorder.stdout.destroy()
      }
    }
  })
})
