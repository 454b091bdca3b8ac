import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

const MARKER = 'medical-report'
const OUTSIDERS = ['rented', 'friend', 'audit']

describe('the records of a cell', function () {
  this.timeout(600_000)
  let mesh: Household
  let cid: string

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('rented', 'desk', '--role', 'relay')
    await mesh.join('friend', 'desk', '--cell', 'friend', '--rights', 'issue', 'found')
    await mesh.admit('friend', 'desk')
    await mesh.join('audit', 'friend', '--role', 'witness')
    cid = (await mesh.stage.did('desk', ['add', '-Q', '--name', MARKER, '-'], { input: 'the diagnosis' })).trim()
    await mesh.did('desk', 'name', 'set', MARKER, cid)
  })
  after(() => mesh.close())

  it('are cosigned by the witness of another cell', async () => {
    const { size } = await mesh.json('desk', 'journal', 'head')
    await eventually('the witness has signed', async () =>
      (await mesh.json('desk', 'journal', 'head')).witnesses.some((one) => one.name === 'audit' && one.size >= size),
    )
  })

  for (const node of OUTSIDERS)
    it(`show ${node} no pin and no name`, async () => {
      const topics = ['names', 'pins', 'journal', 'status', 'doctor', 'alerts']
      const lines = ['journal ls', 'journal ls --from 1h', ...topics.map((topic) => `query ${topic}`)]
      for (const line of lines) {
        const { stdout, stderr } = await mesh.kairos(node, ...line.split(' '), '--peer', 'desk', '--json')
        expect(stderr, line).not.to.include('E_USAGE')
        expect(stdout + stderr, line)
          .not.to.include(MARKER)
          .and.not.include(cid)
      }
    })
})
