import { writeFile } from 'node:fs/promises'
import { CELLS, rowsOf } from '../helpers/compute/learning.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { INSTALLED, Looking } from './browser.ts'

describe('learning plans on the page', () => {
  let mesh: Operators
  let looking: Looking

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(CELLS)
    await mesh.runApart('alpha', {}, INSTALLED)
    looking = await Looking.at((await mesh.stage.did('alpha', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await mesh?.close()
  })

  it('show an offer, and then who is awaited', async () => {
    const { stage } = mesh
    const plans = looking.page.locator('learning-plans')
    await writeFile(stage.path('rows'), `x,y,kind\n${rowsOf('alpha')}`)
    await writeFile(
      stage.path('plan'),
      `{ name: shapes, label: kind, classes: [${CELLS}], columns: [x, y], rows: 40, epsilon: 3 }`,
    )
    await stage.did('alpha', ['learn', 'propose', stage.path('plan'), '--with', 'beta,gamma'])
    await looking.page.getByRole('link', { name: 'Content', exact: true }).click()
    await plans.getByText('kairos learn join').waitFor()
    await stage.did('alpha', ['data', 'add', 'mine', stage.path('rows'), '--budget', '8'])
    await stage.did('alpha', ['learn', 'join', 'shapes', '--data', 'mine', '--yes'])
    await plans.getByText('Waiting for beta, gamma').waitFor()
    await looking.inspect('plans')
  })
})
