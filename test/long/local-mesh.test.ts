import { expect } from 'chai'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { documentOf } from '../../bootstrap/local-mesh/document.ts'
import { NODES } from '../../bootstrap/local-mesh/plan.ts'
import { kairos, ROOT } from '../helpers/kairos.ts'
import { LONG_WORK, pidOf, Stage } from '../helpers/processes.ts'

const LAUNCHER = join(ROOT, 'bootstrap/local-mesh/main.ts')

describe('local mesh, started with --once', () => {
  let stage: Stage
  before(async () => {
    stage = await Stage.open()
  })
  after(() => stage.close())

  for (const when of ['from nothing', 'again in the same directories'])
    it(`${when}: prints one document and leaves no process`, async () => {
      const { code, stdout, stderr } = await kairos(['--once', '--json', '--path', stage.path('m')], { bin: LAUNCHER })
      expect(code, stderr).to.equal(0)
      const { nodes } = JSON.parse(stdout) as ReturnType<typeof documentOf>
      expect(nodes.map(({ name }) => name)).to.deep.equal(NODES.map(({ name }) => name))
      for (const { name } of NODES) expect(await pidOf(stage.path('m', name)), name).to.equal(undefined)
    })

  it('with --grid: ends with a proof of the model’s lowest frequency, and leaves no process', async function () {
    this.timeout(LONG_WORK.timeoutMs)
    const args = ['--grid', '--once', '--json', '--path', stage.path('m')]
    const { code, stdout, stderr } = await kairos(args, { bin: LAUNCHER, ...LONG_WORK })
    expect(code, stderr).to.equal(0)
    const { notice, proof, genesis } = JSON.parse(stdout)
    expect(notice).to.include('The model is computed')
    const verdict = await stage.did('stranger', ['epoch', 'verify', proof, '--genesis', genesis])
    expect(Number(/^event: .* lowest ([\d.]+) Hz/m.exec(verdict)?.[1]), verdict).to.be.closeTo(48.8, 0.01)
    for (const name of ['north', 'east', 'south', 'west'])
      expect(await pidOf(stage.path('m', 'grid', name))).to.equal(undefined)
  })

  async function replay(hzAt: (second: number) => number) {
    const rows = Array.from({ length: 21 }, (_, second) => `${second},${hzAt(second)}\n`)
    await writeFile(stage.path('grid.csv'), ['seconds,hz\n', ...rows].join(''))
    const args = ['--grid', stage.path('grid.csv'), '--json', '--path', stage.path('m')]
    const { code, stdout, stderr } = await kairos(args, { bin: LAUNCHER, ...LONG_WORK })
    expect(code, stderr).to.equal(0)
    return JSON.parse(stdout)
  }

  it('with --grid FILE: proves the greater of two events on a grid of 60 Hz', async function () {
    this.timeout(LONG_WORK.timeoutMs)
    const { event, notice } = await replay((second) => (second === 2 || second === 3 ? 60.4 : second > 18 ? 59.8 : 60))
    expect(notice).to.include('made from the recorded frequency')
    expect(event.highestHz).to.be.closeTo(60.4, 0.01)
  })

  it('with --grid FILE: proves the latest epoch of a calm grid', async function () {
    this.timeout(LONG_WORK.timeoutMs)
    const { event, proof, genesis } = await replay(() => 50.01)
    expect(event).to.equal(null)
    expect(await stage.did('stranger', ['epoch', 'verify', proof, '--genesis', genesis])).not.to.match(/^event: /m)
  })
})
