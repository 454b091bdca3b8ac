import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { fetchNode } from '../../bootstrap/release/shipped-node.ts'
import { BIN } from '../helpers/kairos.ts'
import { Stage } from '../helpers/processes.ts'
import { readTour, runAsTyped, withoutUp } from '../helpers/shell-pages.ts'
import { requireProgram } from './programs.ts'

const LIBRARIES = '/usr/aarch64-linux-gnu'
const REMEDY = 'on Debian, run `apt-get install qemu-user libatomic1-arm64-cross libstdc++6-arm64-cross`'

describe('Kairos on an emulated Cortex-A53, the processor of the Raspberry Pi Zero 2 W', function () {
  this.timeout(1_200_000)
  let stage: Stage
  before(async () => {
    requireProgram('qemu-aarch64', REMEDY)
    if (!existsSync(LIBRARIES)) throw new Error(`${LIBRARIES} is missing; ${REMEDY}`)
    stage = await Stage.open()
  })
  after(() => stage?.close())

  it('runs the tour with a full and a light node in the small profile', async () => {
    const emulated = `exec qemu-aarch64 -cpu cortex-a53 -L ${LIBRARIES} "${fetchNode('linux-arm64').program}" "${BIN}" "$@"`
    await writeFile(stage.path('emulated'), `#!/bin/sh\n${emulated}\n`, { mode: 0o755 })
    const tour = withoutUp(await readTour())
      .replaceAll('--profile test', '--profile test,small')
      .replace('invite -q', 'invite --role light -q')
    const { code, stdout, stderr } = await runAsTyped(stage, tour, stage.path('emulated'))
    expect(code, `${stdout}\n${stderr}`).to.equal(0)
    expect(stdout.split('\n')).to.include('# Kairos')
    expect(stderr.match(/ready: \w+, \w+/g)).to.deep.equal(['ready: one, full', 'ready: two, light'])
  })
})
