import { expect } from 'chai'
import { Stage } from '../../helpers/processes.ts'
import { readTour, runAsTyped } from '../../helpers/shell-pages.ts'
import { needs } from '../../helpers/systems.ts'

describe('the tour in README.md', () => {
  before(function () {
    needs(this, 'POSIX')
  })
  let stage: Stage
  beforeEach(async () => {
    stage = await Stage.open()
  })
  afterEach(() => stage?.close())

  it('runs as it stands there, in a fresh checkout, and stops what it started', async () => {
    const { code, stdout, stderr } = await runAsTyped(stage, await readTour())
    expect(code, `${stdout}\n${stderr}`).to.equal(0)
    const lines = stdout.trim().split('\n')
    expect(lines.slice(-2), stdout).to.deep.equal(['stopped', 'stopped'])
    expect(lines, stdout).to.include('# Kairos')
    expect(stdout)
      .to.match(/^Joined the mesh/m)
      .and.match(/^T_global +1\.00 +locked, .* signed in epoch/m)
  })
})
