import { expect } from 'chai'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { loadEngine } from '../../wasm/coherence/engine.ts'
import { ROOT } from '../helpers/kairos.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { requireProgram } from './programs.ts'

const FIRMWARE = join(ROOT, 'bootstrap/firmware/target/thumbv7em-none-eabihf/release/kairos-firmware')
const BLOCKS = 100

describe('the example firmware on an emulated Cortex-M4', () => {
  let stage: Stage
  let board
  before(async () => {
    requireProgram('qemu-system-arm', 'install it, on Debian with `apt-get install qemu-system-arm`')
    const { stdout } = await promisify(execFile)(process.execPath, [join(ROOT, 'wasm/build/firmware.ts')])
    console.log(`      ${stdout.trim()}`)
    stage = await Stage.open()
  })
  afterEach(() => board?.kill('SIGKILL'))
  after(() => stage?.close())

  function boot(serial: string) {
    const machine = ['-M', 'mps2-an386', '-nic', 'none', '-display', 'none', '-monitor', 'none']
    return (board = spawn('qemu-system-arm', [...machine, '-serial', serial, '-kernel', FIRMWARE]))
  }

  /** @returns a function that computes from a block of samples what the firmware computes from it */
  async function inWebAssembly(variant: 'plain' | 'simd') {
    const { glue, memory } = await loadEngine(variant)
    const doubles = (pointer: number, length = 1) => new Float64Array(memory.buffer, pointer, length)
    const floats = (pointer: number, length = 1) => new Float32Array(memory.buffer, pointer, length)
    const [omega, angles, wave] = [2 * Math.PI * 50, new glue.F64Array(1), new glue.F32Array(100)]
    doubles(angles.pointer)[0] = omega / 1000
    const [filter, leaky] = [new glue.GoertzelBankF32(angles, 100), new glue.LeakyBankF32(0, 1, 1, 0, omega, 0.1, 2)]
    let [angle, count] = [0, 0]
    return (phase: number) => {
      angle = glue.synthesise_tone_f32(Math.trunc((50.02 / 1000) * 2 ** 32), angle, wave, 100)
      const samples = [...floats(wave.pointer, 100)].map((value) => Math.trunc(Math.fround(value * 325)) + 0)
      floats(filter.values, 100).set(samples)
      filter.transform(100)
      floats(leaky.phases)[0] = phase
      leaky.advance(1, count++)
      const results = [
        ...doubles(filter.re),
        ...doubles(filter.im),
        phase,
        ...doubles(leaky.t, 2),
        ...floats(leaky.sums, 2),
      ]
      return { value: samples, results: Buffer.from(Float64Array.from(results).buffer).swap64().toString('hex') }
    }
  }

  it('computes the same bits as both WebAssembly modules', async () => {
    const modules = [await inWebAssembly('plain'), await inWebAssembly('simd')]
    let blocks = 0
    for await (const line of createInterface(boot('stdio').stdout)) {
      const sent = JSON.parse(line)
      const [re, im, phase] = [0, 8, 16].map((at) => Buffer.from(sent.results, 'hex').readDoubleBE(at))
      expect(phase).to.be.closeTo(Math.atan2(im, re), 1e-6)
      for (const compute of modules) expect(sent, `block ${blocks}`).to.deep.equal(compute(phase))
      if (++blocks === BLOCKS) break
    }
    expect(blocks).to.equal(BLOCKS)
  })

  it('feeds a node through a serial port', async () => {
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.run('one')
    const [port] = /\/dev\/pts\/\d+/.exec(String(await once(boot('pty').stdout, 'data')))!
    await stage.did('one', ['signal', 'add', 'mains', '--serial', port, '--rhythm', '50Hz', '--rate', '1000'])
    const { input } = await eventually(
      'the node measures 325 volts',
      async () => {
        const mains = await stage.json('one', ['signal', 'mains'])
        return Math.abs(mains.sites[0].value - 325) < 5 && mains
      },
      120_000,
    )
    expect(input.readings).to.be.at.least(1000)
  })
})
