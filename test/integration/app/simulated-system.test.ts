import { execFile } from 'node:child_process'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { ROOT } from '../../helpers/kairos.ts'
import { buildProgram } from '../../simulation/system/build.ts'

/** A copy of the program's modules takes about twice as much. */
const MAX_BYTES_PER_RESTART = 8_000_000

describe('whole nodes on the simulated system', () => {
  let runs: { digest: string; bytesPerRestart: number }[]

  async function tour(cwd: string, TZ: string) {
    // Optimised code can keep a dead node's objects alive, and the machine's load decides when V8 makes it.
    const args = ['--expose-gc', '--no-opt', '--no-maglev', join(ROOT, 'test/helpers/simulated-tour.ts')]
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd, env: { ...process.env, TZ } })
    return JSON.parse(stdout)
  }

  before(async () => {
    await buildProgram()
    runs = await Promise.all([tour(ROOT, 'UTC'), tour(tmpdir(), 'Asia/Tokyo')])
  })

  it('give the same digest in two simultaneous runs of a seed', () => {
    expect(runs[0]!.digest).to.equal(runs[1]!.digest)
  })

  it('free the memory of a node that has lost its power', () => {
    // A leak is in both runs, because they do the same.
    expect(Math.min(...runs.map((run) => run.bytesPerRestart))).to.be.below(MAX_BYTES_PER_RESTART)
  })
})
