import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { CELLS, rowsOf } from '../helpers/learning.ts'
import { Operators } from '../helpers/operators.ts'
import { eventually } from '../helpers/processes.ts'

const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }
const SHAPES = 'label: kind\nclasses: [alpha, beta, gamma]\ncolumns: [x, y]\nrows: 40\n'

describe('learning and tallies between three operators', () => {
  let mesh: Operators
  const did = async (node, ...args) => (await mesh.stage.did(node, args)).trim()
  const refused = async (node, ...args) => (await mesh.stage.kairos(node, args)).stderr
  const planAt = async (node, plan) => (await mesh.call(node, `learn/plans?plan=${plan}`)).data?.plans[0]
  const budgetAt = async (node) => (await mesh.call(node, 'data/ls')).data.dataSets.find(({ name }) => name === 'mine')
  const join = (node, plan, ...flags) => did(node, 'learn', 'join', plan, '--data', 'mine', '--yes', ...flags)
  async function file(name, text) {
    await writeFile(mesh.stage.path(name), text)
    return mesh.stage.path(name)
  }
  async function propose(text, ...flags) {
    const plan = await did('alpha', 'learn', 'propose', await file('plan.yaml', text), '--with', 'beta,gamma', ...flags)
    for (const node of CELLS) await eventually(`${node} has the offer`, () => planAt(node, plan))
    return plan
  }
  async function results(plan) {
    for (const node of CELLS) await did(node, 'learn', 'status', plan, '--wait')
    return new Set(await Promise.all(CELLS.map(async (node) => (await planAt(node, plan)).model.cid)))
  }

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(CELLS)
    await Promise.all([mesh.run('alpha', SILENT), mesh.run('beta', SILENT), mesh.runApart('gamma', SILENT)])
    await mesh.reach(1, CELLS)
    expect(await mesh.metrics('beta')).not.to.match(/kairos_(learn|tally)_/)
    for (const node of CELLS)
      await did(node, 'data', 'add', 'mine', await file(`${node}.csv`, `x,y,kind\n${rowsOf(node)}`), '--budget', '8')
    await did('beta', 'backup', '--secrets', '-o', mesh.stage.path('beta.backup'))
  })
  after(() => mesh.close())

  it('train one model after consent, through a kill, and charge once', async () => {
    const plan = await propose(`name: shapes\n${SHAPES}rounds: 30\nepsilon: 6\ndelta: 1e-5\n`)
    const asked = await refused('beta', 'learn', 'join', 'shapes', '--data', 'mine')
    expect(asked).to.match(/40 rows[^]*30 sums[^]*ε = 6[^]*2 of 8 will be left[^]*no outside audit[^]*--yes/)
    expect((await budgetAt('beta')).spent.epsilon).to.equal(0)
    await join('alpha', plan)
    await join('gamma', plan)
    expect((await budgetAt('gamma')).spent.epsilon).to.equal(6)
    await eventually('alpha waits for beta', async () => `${(await planAt('alpha', plan)).awaited}` === 'beta')
    await join('beta', 'shapes')
    await eventually('training has begun', async () => (await planAt('alpha', plan)).round > 0)
    await mesh.kill('gamma')
    await mesh.runApart('gamma', SILENT)
    expect(await results(plan)).to.have.length(1)
    expect((await budgetAt('gamma')).spent).to.eql({ epsilon: 6, delta: 1e-5 })
    const all = await file('all.csv', `x,y,kind\n${CELLS.map((kind) => rowsOf(kind, 5)).join('')}`)
    expect(JSON.parse(await did('beta', 'model', 'predict', 'shapes', all, '--json')).accuracy).to.equal(1)
    expect(await refused('beta', 'learn', 'join', plan, '--data', 'mine', '-y')).to.include('E_PLAN_JOINED')
  })

  it('enforce the budget, whatever the data set is called', async () => {
    const tryJoin = (plan) => refused('beta', 'learn', 'join', plan, '--data', 'mine', '-y')
    const costly = await propose(`name: costly\n${SHAPES}epsilon: 2.5\n`)
    await did('beta', 'data', 'rm', 'mine')
    expect(await refused('beta', 'data', 'add', 'other', mesh.stage.path('beta.csv'), '--budget', '8')).to.include(
      'already has a budget',
    )
    await did('beta', 'data', 'add', 'mine', mesh.stage.path('beta.csv'), '--budget', '8')
    expect(await tryJoin(costly)).to.match(/costs ε = 2.5.*has ε = 2,/)
    expect(await tryJoin(await propose(`name: bare\n${SHAPES}epsilon: none\n`))).to.include('no differential privacy')
    expect(await tryJoin(await propose(`name: shapes\n${SHAPES}epsilon: 1\n`))).to.include('already has a model')
    const few = `name: few\n${SHAPES.replace('40', '39')}epsilon: 1\n`
    expect(await tryJoin(await propose(few))).to.include('more rows than')
    expect(await refused('alpha', 'learn', 'propose', await file('two.yaml', few), '--with', 'beta')).to.include(
      'at least three',
    )
  })

  it('end a plan for everybody when one leaves', async () => {
    const plan = await propose(`name: left\n${SHAPES}epsilon: 0.5\n`)
    await join('alpha', plan)
    await join('beta', plan)
    await did('beta', 'learn', 'leave', plan)
    const { code, stdout } = await mesh.stage.kairos('alpha', ['learn', 'status', plan, '--wait'])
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
    await did('alpha', 'get', `${cid}/weights.f64`, '-o', mesh.stage.path('weights'))

    expect([...new Float64Array(new Uint8Array(await readFile(mesh.stage.path('weights'))).buffer)]).to.eql([6, 3])
  })

  it('sum a tally once three nodes have contributed', async () => {
    await did('alpha', 'tally', 'open', 'faults', '--counters', 'disk,net', '--trustees', 'beta')
    await did('alpha', 'tally', 'add', 'faults', 'disk=3')
    await did('beta', 'tally', 'add', 'alpha/faults', 'disk=4', 'net=1')
    await did('beta', 'tally', 'add', 'alpha/faults', 'net=1', 'disk=4')
    expect(await refused('beta', 'tally', 'add', 'alpha/faults', 'disk=5')).to.include('already contributed')
    expect(await refused('gamma', 'tally', 'add', 'alpha/faults', 'fan=5')).to.include('its counters are disk, net')
    expect(await refused('alpha', 'tally', 'close', 'faults')).to.include('E_TALLY_TOO_FEW')
    await did('gamma', 'tally', 'add', 'alpha/faults', 'net=200')
    await mesh.join('guest', 'gamma', 'light')
    await mesh.run('guest', SILENT)
    await did('guest', 'tally', 'add', 'alpha/faults', 'net=1')
    expect(await did('alpha', 'tally', 'close', 'faults')).to.match(/disk +7\nnet +202\n.*4 contributions/)
    expect(await did('beta', 'tally', 'ls')).to.match(/alpha\/faults +closed/)
  })

  it('freeze budgets after a restore until the operator confirms them', async () => {
    const plan = await propose(`name: later\n${SHAPES}epsilon: 1\n`)
    await mesh.end('beta')
    await did('beta', 'restore', mesh.stage.path('beta.backup'), '--yes')
    await mesh.run('beta', SILENT)
    const preview = ['learn', 'join', plan, '--data', 'mine', '--dry-run']
    expect(await refused('beta', ...preview)).to.include('E_BUDGET_FROZEN')
    await did('beta', 'data', 'add', 'mine', mesh.stage.path('beta.csv'), '--budget', '9')
    expect(await did('beta', 'data', 'ls')).to.match(/mine .* frozen[^]*open .* frozen/)
    expect(await refused('beta', 'data', 'confirm', 'mine', '--spent', '0')).to.include('known to have spent ε = 6.5')
    await did('beta', 'data', 'confirm', 'mine', '--spent', '6.5')
    expect(await did('beta', ...preview)).to.include('1.5 of 9 will be left')
  })
})
