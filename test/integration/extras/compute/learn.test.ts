import { expect } from 'chai'
import { predictCaptured, rowsIn } from '../../../helpers/compute/encrypted-predictions.ts'
import { CELLS, rowsOf } from '../../../helpers/compute/learning.ts'
import { learningMesh, SHAPES } from '../../../helpers/compute/learning-mesh.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('learning and tallies between three operators', () => {
  const { mesh, did, refused, planAt, budgetAt, join, file, propose, results } = learningMesh()

  it('train one model after consent, and charge once', async () => {
    const plan = await propose(`name: shapes\n${SHAPES}rounds: 10\nepsilon: 6\ndelta: 1e-5\n`)
    const asked = await refused('beta', 'learn', 'join', 'shapes', '--data', 'mine')
    expect(asked).to.match(/40 rows[^]*10 sums[^]*ε = 6[^]*2 of 8 will be left[^]*no outside audit[^]*--yes/)
    expect(asked).not.to.include('far from 1')
    expect((await budgetAt('beta')).spent.epsilon).to.equal(0)
    await join('alpha', plan)
    await join('gamma', plan)
    expect((await budgetAt('gamma')).spent.epsilon).to.equal(6)
    await eventually('alpha waits for beta', async () => `${(await planAt('alpha', plan)).awaited}` === 'beta')
    await join('beta', 'shapes')
    expect(await results(plan)).to.have.length(1)
    expect((await budgetAt('gamma')).spent).to.eql({ epsilon: 6, delta: 1e-5 })
    const all = await file('all.csv', `x,y,kind\n${CELLS.map((kind) => rowsOf(kind, 5)).join('')}`)
    expect(JSON.parse(await did('beta', 'model', 'predict', 'shapes', all, '--json')).accuracy).to.be.above(0.6)
    expect(await refused('beta', 'learn', 'join', plan, '--data', 'mine', '-y')).to.include('E_PLAN_JOINED')
  })

  it('predict the same locally and on encrypted rows, and send no row', async () => {
    const all = mesh().stage.path('all.csv')
    const predict = async (...flags) =>
      JSON.parse(await did('beta', 'model', 'predict', 'shapes', all, '--json', ...flags))
    const plain = await predict()
    expect(await predict('--local')).to.eql(plain)
    const { predictions, bodies, sent } = await predictCaptured(mesh().stage, 'beta', 'shapes', all)
    expect(predictions.map(({ label }) => label)).to.eql(plain.predictions.map(({ label }) => label))
    for (const [at, { probability }] of plain.predictions.entries())
      expect(predictions[at].probability).to.be.closeTo(probability, 0.001)
    expect(bodies.map(Object.keys)).to.eql([['model'], ['model', 'cid', 'ciphertexts']])
    expect(await rowsIn(sent, all)).to.equal(0)
    expect(await refused('alpha', 'model', 'predict', 'shapes', all, '--encrypted')).to.include('E_ENCRYPTED_OFF')
  })

  it('enforce the budget, whatever the data set is called', async () => {
    const tryJoin = (plan) => refused('beta', 'learn', 'join', plan, '--data', 'mine', '-y')
    const costly = await propose(`name: costly\n${SHAPES}epsilon: 2.5\n`)
    await did('beta', 'data', 'rm', 'mine')
    expect(await refused('beta', 'data', 'add', 'other', mesh().stage.path('beta.csv'), '--budget', '8')).to.include(
      'already has a budget',
    )
    await did('beta', 'data', 'add', 'mine', mesh().stage.path('beta.csv'), '--budget', '8')
    expect(await tryJoin(costly)).to.match(/costs ε = 2.5.*has ε = 2,/)
    expect(await tryJoin(await propose(`name: bare\n${SHAPES}epsilon: none\n`))).to.include('no differential privacy')
    expect(await tryJoin(await propose(`name: shapes\n${SHAPES}epsilon: 1\n`))).to.include('already has a model')
    await did('beta', 'name', 'set', 'site', await did('beta', 'add', '-Q', mesh().stage.path('plan.yaml')))
    expect(await tryJoin(await propose(`name: site\n${SHAPES}epsilon: 1\n`))).to.include('not a model')
    const few = `name: few\n${SHAPES.replace('40', '39')}epsilon: 1\n`
    expect(await tryJoin(await propose(few))).to.include('more rows than')
    expect(await refused('alpha', 'learn', 'propose', await file('two.yaml', few), '--with', 'beta')).to.include(
      'at least three',
    )
  })

  it('refund a plan that ends before any vector has left, and warn about its scale', async () => {
    const plan = await propose(`name: unused\n${SHAPES}scale: [0.001, 1000]\nepsilon: 2\n`)
    expect(await did('beta', 'learn', 'join', plan, '--data', 'mine', '--dry-run', '-y')).to.match(
      /far from 1.*: x .*, y /,
    )
    expect((await budgetAt('beta')).spent.epsilon, 'a dry run spends nothing').to.equal(6)
    for (const node of ['alpha', 'beta']) await join(node, plan)
    await eventually('alpha has the key of beta', async () => `${(await planAt('alpha', plan)).awaited}` === 'gamma')
    expect(await did('beta', 'learn', 'leave', plan)).to.include('the budget was refunded')
    await refused('alpha', 'learn', 'status', plan, '--wait')
    expect((await planAt('alpha', plan)).reason).to.include('beta has ended the plan')
    for (const node of ['alpha', 'beta'])
      expect(await budgetAt(node)).to.deep.include({ spent: { epsilon: 6, delta: 1e-5 }, isFrozen: false })
    expect(await refused('beta', 'learn', 'join', plan, '--data', 'mine', '-y')).to.include('E_PLAN_JOINED')
  })

  it('sum a tally once three nodes have contributed', async () => {
    const flags = '--counters disk,net --trustees beta --for 2w --json'.split(' ')
    const { expires } = JSON.parse(await did('alpha', 'tally', 'open', 'faults', ...flags))
    expect(Math.round((Date.parse(expires) - Date.now()) / 86_400_000)).to.equal(14)
    await did('alpha', 'tally', 'add', 'faults', 'disk=3')
    await did('beta', 'tally', 'add', 'alpha/faults', 'disk=4', 'net=1')
    await did('beta', 'tally', 'add', 'alpha/faults', 'net=1', 'disk=4')
    expect(await refused('beta', 'tally', 'add', 'alpha/faults', 'disk=5')).to.include('already contributed')
    expect(await refused('gamma', 'tally', 'add', 'alpha/faults', 'fan=5')).to.include('its counters are disk, net')
    expect(await refused('alpha', 'tally', 'close', 'faults')).to.include('E_TALLY_TOO_FEW')
    await did('gamma', 'tally', 'add', 'alpha/faults', 'net=200')
    expect(await did('alpha', 'tally', 'close', 'faults')).to.match(/disk +7\nnet +201\n.*3 contributions/)
    expect(await did('beta', 'tally', 'ls')).to.match(/alpha\/faults +closed/)
  })
})
