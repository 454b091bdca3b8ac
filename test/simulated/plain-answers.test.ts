import { expect } from 'chai'
import { mkdir, writeFile } from 'node:fs/promises'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('the commands of a mesh with all four roles', function () {
  this.timeout(600_000)
  let mesh: Household

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.keepAddress('desk')
    for (const role of ['light', 'witness', 'relay']) await mesh.join(role, 'desk', '--role', role)
  })
  after(() => mesh.close())

  it('say that a script loses its executable bit, and give a directory no size of 0 B', async () => {
    const tools = mesh.stage.path('tools')
    await mkdir(tools)
    await writeFile(`${tools}/run.sh`, 'true\n', { mode: 0o755 })
    expect((await mesh.kairos('desk', 'add', '-r', tools)).stderr).to.match(/executable bit of .*run\.sh/)
    expect(await mesh.did('desk', 'stat', 'tools')).not.to.match(/^size/m)
    expect((await mesh.kairos('desk', 'add', '-r', tools, '--preserve-mode')).stderr).not.to.include('executable')
  })

  it('mention the snapshots that they leave out, and list those with their authors and notes', async () => {
    await mesh.succeeds('desk', 'memory', 'snapshot', '--note', 'before the new meter')
    expect((await mesh.kairos('desk', 'pin', 'ls')).stderr).to.match(/`kairos --path \S+ memory ls` lists/)
    await eventually('it is counted', async () => /and \d+ of memory/.test(await mesh.did('desk', 'status')))
    expect(await mesh.did('desk', 'memory', 'ls')).to.match(/desk +before the new meter/)
  })

  it('ask no witness and no relay for pins', async () => {
    await eventually('all answer', async () => (await mesh.did('desk', 'query', 'status', '--all')).includes('relay'))
    const { stdout, stderr } = await mesh.kairos('desk', 'query', 'pins', '--all')
    expect(stdout)
      .to.include('desk')
      .and.not.match(/relay|witness/)
    expect(stderr).to.include('holds no pin has no row')
  })

  it('print a note of `doctor` once', async () => {
    const { stdout } = await mesh.kairos('desk', 'query', 'doctor', '--all')
    const notes = stdout.match(/ note .*/g) ?? []
    expect([...new Set(notes)]).to.deep.equal(notes)
  })

  it('refuse a glyph’s name in the same way on a witness and on a relay', async () => {
    for (const role of ['witness', 'relay'])
      expect((await mesh.kairos(role, 'glyph', 'show', 'calm')).stderr).to.include(`E_NOT_IN_ROLE: a ${role} cannot`)
  })

  it('answer `kairos host` with the list', async () => {
    expect(await mesh.did('desk', 'host')).to.equal(await mesh.did('desk', 'host', 'ls'))
  })
})
