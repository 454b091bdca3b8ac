import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { proofFile } from '../../../../node/extras/ops/maintenance/statement.ts'
import { LONGEST_START_MS } from '../../../helpers/processes.ts'
import { upkeepCell } from '../../../helpers/cell/upkeep-cell.ts'

describe('the upkeep of a cell of three', function () {
  this.timeout(LONGEST_START_MS)
  const { cell, kairos, did, rows, refusal } = upkeepCell({ KAIROS_SCALE_REQUESTS_PER_NODE: '0.001' })

  it('writes a proof of stability that verifies offline, and only unchanged', async () => {
    const file = cell().stage.path('proof')
    expect(await did('b', 'stable', '--wait', '-o', file)).to.include('The mesh is stable')
    const verify = (proof: string) =>
      kairos('nobody', 'stable', 'verify', proof, '--genesis', cell().stage.path('a', 'genesis'))
    expect((await verify(file)).stdout).to.include('said that it was stable')
    const proof = proofFile.decode(await readFile(file))
    proof.statements[0].body[proof.statements[0].body.length - 1] ^= 1
    await writeFile(file, proofFile.encode(proof))
    expect(await verify(file)).to.include({ code: 3 })
    expect((await kairos('a', 'query', 'stable', '--all')).stdout).to.match(/c +home +(yes|no)/)
  })

  it('gives the lease to at most one of two callers', async () => {
    const asked = await Promise.all(['b', 'c'].map((name) => kairos(name, 'stable', '--without', name)))
    expect(
      asked
        .map(({ code }) => code)
        .sort()
        .join(),
    ).to.be.oneOf(['0,5', '5,5'])
    for (const name of ['b', 'c']) await did('a', 'stable', 'release', name)
    await did('a', 'stable', '--without', 'b', '--wait')
    expect(await refusal('c', 'stable', '--without', 'c')).to.include('b has the lease')
    await did('a', 'stable', 'release', 'b')
  })

  it('rolls coherence up, and recommends replicas for the requests that it has seen', async () => {
    await did('a', 'tasks', 'run', 'roll-up')
    expect((await rows('a', 'rollups', '--step', 'minute'))[0].count).to.be.above(0)
    await did('a', 'tasks', 'run', 'count requests')
    const { text } = (await cell().get('a', 'status')).lines.find(({ label }) => label === 'scale')
    expect(text).to.match(/^10 recommended/)
  })
})
