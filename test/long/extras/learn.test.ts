import { readFile } from 'node:fs/promises'
import { expect } from 'chai'
import { CELLS, rowsOf } from '../../helpers/compute/learning.ts'
import { learningMesh, SHAPES, SILENT } from '../../helpers/compute/learning-mesh.ts'
import { eventually } from '../../helpers/processes.ts'

describe('learning and tallies through failures, with jobs and light nodes', () => {
  const { mesh, did, refused, planAt, budgetAt, join, file, propose, results } = learningMesh()

  before(() => did('beta', 'backup', '-o', mesh().stage.path('beta.backup')))

  it('train one model through a kill, and charge once', async () => {
    const plan = await propose(`name: shapes\n${SHAPES}rounds: 30\nepsilon: 6\ndelta: 1e-5\n`)
    for (const node of CELLS) await join(node, plan)
    await eventually('training has begun', async () => (await planAt('alpha', plan)).round > 0)
    await mesh().kill('gamma')
    await mesh().runApart('gamma', SILENT)
    expect(await results(plan)).to.have.length(1)
    expect((await budgetAt('gamma')).spent).to.eql({ epsilon: 6, delta: 1e-5 })
    const all = await file('all.csv', `x,y,kind\n${CELLS.map((kind) => rowsOf(kind, 5)).join('')}`)
    expect(JSON.parse(await did('beta', 'model', 'predict', 'shapes', all, '--json')).accuracy).to.equal(1)
  })

  it('end a plan for everybody when one leaves', async () => {
    const plan = await propose(`name: left\n${SHAPES}epsilon: 0.5\n`)
    await join('alpha', plan)
    await join('beta', plan)
    await did('beta', 'learn', 'leave', plan)
    const { code, stdout } = await mesh().stage.kairos('alpha', ['learn', 'status', plan, '--wait'])
    expect([code, stdout.includes('beta has ended the plan')]).to.eql([1, true])
  })

  it('average the vectors of a job', async () => {
    const plan = await propose('name: mean\njob: { parameters: 2 }\nrows: 40\nrounds: 2\nepsilon: none\n')
    const script =
      'export default async (job) => [(await job.text("data")).split("\\n").length, JSON.parse(await job.text("model"))[0]]'
    for (const node of CELLS) {
      await did(node, 'data', 'add', 'open', await file(`${node}-open.csv`, 'a\n1\n'), '--budget', 'unlimited')
      await did(node, 'learn', 'join', plan, '--data', 'open', '--job', await file('step.js', script), '-y')
    }
    const [cid] = await results(plan)
    await did('alpha', 'get', `${cid}/weights.f64`, '-o', mesh().stage.path('weights'))

    expect([...new Float64Array(new Uint8Array(await readFile(mesh().stage.path('weights'))).buffer)]).to.eql([6, 3])
  })

  it('count the contribution of a light node', async () => {
    await did('alpha', 'tally', 'open', 'faults', '--counters', 'disk,net', '--trustees', 'beta')
    for (const node of ['alpha', 'beta']) await did(node, 'tally', 'add', 'alpha/faults', 'net=2')
    await mesh().join('guest', 'gamma', 'light')
    await mesh().run('guest', SILENT)
    await did('guest', 'tally', 'add', 'alpha/faults', 'net=1')
    expect(await did('alpha', 'tally', 'close', 'faults')).to.match(/net +5\n.*3 contributions/)
  })

  it('freeze budgets after a restore until the operator confirms them', async () => {
    const plan = await propose(`name: later\n${SHAPES}epsilon: 1\n`)
    await mesh().end('beta')
    await did('beta', 'restore', mesh().stage.path('beta.backup'), '--yes')
    await mesh().run('beta', SILENT)
    await did('beta', 'share', 'confirm')
    const preview = ['learn', 'join', plan, '--data', 'mine', '--dry-run']
    expect(await refused('beta', ...preview)).to.include('E_BUDGET_FROZEN')
    await did('beta', 'data', 'add', 'mine', mesh().stage.path('beta.csv'), '--budget', '9')
    expect(await did('beta', 'data', 'ls')).to.match(/mine .* frozen[^]*open .* frozen/)
    expect(await refused('beta', 'data', 'confirm', 'mine', '--spent', '0')).to.include('known to have spent ε = 6')
    await did('beta', 'data', 'confirm', 'mine', '--spent', '6')
    expect(await did('beta', ...preview)).to.include('2 of 9 will be left')
  })
})
