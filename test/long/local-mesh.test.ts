import { expect } from 'chai'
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

  it('with --grid: ends with a proof of Britain’s lowest frequency, and leaves no process', async function () {
    this.timeout(LONG_WORK.timeoutMs)
    const args = ['--grid', '--once', '--json', '--path', stage.path('m')]
    const { code, stdout, stderr } = await kairos(args, { bin: LAUNCHER, ...LONG_WORK })
    expect(code, stderr).to.equal(0)
    const { notice, proof, genesis } = JSON.parse(stdout)
    expect(notice).to.include('made from the recorded frequency')
    const verdict = await stage.did('stranger', ['epoch', 'verify', proof, '--genesis', genesis])
    expect(Number(/^event: .* lowest ([\d.]+) Hz/m.exec(verdict)?.[1]), verdict).to.be.closeTo(48.787, 0.01)
    for (const name of ['north', 'east', 'south', 'west'])
      expect(await pidOf(stage.path('m', 'grid', name))).to.equal(undefined)
  })
})
