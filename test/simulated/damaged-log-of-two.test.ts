import { expect } from 'chai'
import { findAdvice, toWords } from '../helpers/advice.ts'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'
import { damageFile, listFiles } from '../simulation/world/files.ts'

const KEEP = ['recover', '--keep', 'desk']

const readError = ({ stderr }) => JSON.parse(stderr.trim().split('\n').at(-1)).error
const findKeep = (advice) => advice?.actions?.find((action) => action.if === 'damaged')

describe('a damaged log in a cell of two', function () {
  this.timeout(600_000)
  let mesh: Household

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('nas', 'desk')
    await mesh.signers('desk', ['desk', 'nas'])
    await mesh.succeeds('nas', 'kv', 'set', 'kept', 'precious')
    for (const name of ['desk', 'nas']) await mesh.keepAddress(name)
    await mesh.end('nas')
    damageFile(listFiles(mesh.stage.path('nas', 'cell/log'))[0].path, 'zeroed')
  })
  after(() => mesh.close())

  it('makes the refused start name the command for the sound node first', async () => {
    const error = readError(await mesh.kairos('nas', 'run', '--json'))
    expect(error.code).to.equal('E_CELL_LOG_CORRUPT')
    expect(error.actions.map((action) => [action.on, ...toWords(action, { NAME: 'desk' })])).to.eql([
      ['fellow', ...KEEP],
      ['here', 'recover'],
    ])
  })

  it('makes doctor name that command on the sound node', async () => {
    const look = async () => findKeep(await findAdvice((...args) => mesh.kairos('desk', ...args), 'cell'))
    expect(toWords(await eventually('doctor offers it', look))).to.eql(KEEP)
  })

  it('makes recover name that command before it asks, and again if it was left out', async () => {
    const { stderr } = await mesh.kairos('nas', 'recover')
    expect(stderr).to.include('desk has no quorum without this node, until `kairos recover --keep desk` has run')
    const keep = findKeep(readError(await mesh.kairos('nas', 'recover', '--yes', '--json')))
    expect([keep.names, toWords(keep)]).to.eql([['desk'], KEEP])
  })

  it('is mended by a recovery and a start on each node, of which none is refused', async () => {
    for (const [name, words] of Object.entries({ desk: KEEP, nas: ['recover'] })) {
      expect(await mesh.json(name, ...words, '--yes')).to.include({ isStopped: true })
      await mesh.run(name)
      if (name === 'desk') await mesh.succeeds(name, 'share', 'confirm')
    }
    await mesh.signers('nas', ['desk', 'nas'])
    await eventually('both vote', async () => (await mesh.json('nas', 'cell', 'status')).voters.length === 2)
    await mesh.did('nas', 'kv', 'set', 'after', '1')
    expect(await mesh.did('nas', 'kv', 'get', 'kept')).to.include('precious')
    for (const name of ['desk', 'nas'])
      await eventually(`doctor is content on ${name}`, async () => (await mesh.kairos(name, 'doctor')).code === 0)
  })
})
