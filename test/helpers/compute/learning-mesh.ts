import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { ENCRYPTING } from './encrypted-predictions.ts'
import { CELLS, rowsOf } from './learning.ts'
import { Operators } from '../chain/operators.ts'
import { eventually } from '../processes.ts'

export const SILENT = { KAIROS_SIGNAL_SOURCE: 'none' }
export const SHAPES = 'label: kind\nclasses: [alpha, beta, gamma]\ncolumns: [x, y]\nrows: 40\n'

/** Gives a suite three operators, each with the data set `mine` and a budget of 8. The node `gamma` can be killed. */
export function learningMesh() {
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
    await Promise.all([
      mesh.run('alpha', SILENT),
      mesh.run('beta', { ...SILENT, ...ENCRYPTING }),
      mesh.runApart('gamma', SILENT),
    ])
    await mesh.reach(1, CELLS)
    expect(await mesh.metrics('beta')).not.to.match(/kairos_(learn|tally)_/)
    for (const node of CELLS)
      await did(node, 'data', 'add', 'mine', await file(`${node}.csv`, `x,y,kind\n${rowsOf(node)}`), '--budget', '8')
  })
  after(() => mesh.close())

  return { mesh: () => mesh, did, refused, planAt, budgetAt, join, file, propose, results }
}
