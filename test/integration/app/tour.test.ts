import { expect } from 'chai'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ROOT } from '../../helpers/kairos.ts'
import { Stage } from '../../helpers/processes.ts'
import { runAsTyped } from '../../helpers/shell-pages.ts'

const MARKED = /<!-- tour:start -->\s*```sh\n([\s\S]*?)```\s*<!-- tour:end -->/

describe('the tour in README.md', () => {
  let stage: Stage
  before(async () => {
    stage = await Stage.open()
  })
  after(() => stage.close())

  it('runs as it stands there, in a fresh checkout, and stops what it started', async () => {
    const readme = join(ROOT, 'README.md')
    const script = MARKED.exec(await readFile(readme, 'utf8').catch(() => ''))?.[1]
    expect(script, 'README.md has a ```sh block between <!-- tour:start --> and <!-- tour:end -->').to.be.a('string')
    const { code, stdout, stderr } = await runAsTyped(stage, script!)
    expect(code, `${stdout}\n${stderr}`).to.equal(0)
    const lines = stdout.trim().split('\n')
    expect(lines.slice(-2), stdout).to.deep.equal(['stopped', 'stopped'])
    expect(lines, stdout).to.include('# Kairos')
    expect(stderr.match(/ready: /g), stderr).to.have.length(2)
  })
})
