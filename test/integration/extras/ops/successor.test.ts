import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../../../helpers/cell/household.ts'
import { document, eventually } from '../../../helpers/processes.ts'

describe('a successor of the only node', function () {
  this.timeout(400_000)
  let mesh: Household
  let [cid, secret] = ['', '']

  const get = (at: string, route: string) => document(mesh.stage.path(at), route)
  const warnings = async (at: string) => String((await get(at, 'status'))?.warnings)
  async function succeed(directory: string): Promise<string> {
    const { stdout, stderr } = await mesh.kairos('desk', 'member', 'replace', 'desk')
    await mesh.did(directory, 'join', stdout.trim(), '--name', 'desk', '--profile', 'test')
    await mesh.run(directory)
    return stderr
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mkdir(mesh.stage.path('my notes'))
    await writeFile(mesh.stage.path('my notes', 'todo.txt'), 'move house')
    await mesh.did('desk', 'folder', 'add', mesh.stage.path('my notes'), '--name', 'notes')
    const added = await mesh.stage.did('desk', 'add -Q - --pin --wait --rmin 1 --rmax 1'.split(' '), { input: 'only' })
    cid = added.trim().split('\n').at(-1)
    secret = (await mesh.did('desk', ...'signal add heat --push --level --slot 1h --keep 1d -q'.split(' '))).trim()
  })
  after(() => mesh.close())

  it('has no vote and only a further copy while it waits for the hand-over', async () => {
    await mesh.did('desk', 'folder', 'pause', 'notes')
    await succeed('failing')
    await eventually('it waits', async () => (await warnings('desk')).includes('paused'), 200_000)
    const { members } = await mesh.json('desk', 'members')
    expect(members.find(({ isSelf }) => !isSelf).counts).to.equal('learner')
    const { copies } = await mesh.json('desk', 'pin', 'status', cid)
    expect(copies.map(({ status }) => status)).to.deep.equal(['pinned', 'pinned'])
  })

  it('is withdrawn by `recover` when it fails, and stays a learner when it returns', async () => {
    await mesh.end('failing')
    await mesh.did('desk', 'kv', 'set', 'later', '1')
    expect(await mesh.did('desk', 'recover', '--yes')).to.include('Cancel the replacement, and keep desk.')
    await mesh.run('failing')
    await eventually('it says so', async () => /member always-on desk-\w{4}/.test(await warnings('failing')))
    expect((await mesh.json('desk', 'cell', 'status')).voters).to.have.lengthOf(1)
    await mesh.leave('failing')
  })

  it('takes the old name and the signals with their secrets', async () => {
    await mesh.join('lamp', 'desk', '--role', 'light', '--allow', 'all')
    await mesh.join('sensor', 'desk', '--role', 'light', '--allow', 'kv.read')
    await mesh.connect('sensor', 'lamp')
    await mesh.did('desk', 'folder', 'resume', 'notes')
    await mesh.succeeds('sensor', 'kv', 'get', 'later')
    await mesh.end('sensor')
    expect(await succeed('tower')).to.match(/signals move with their secrets: heat.*new backup/s)
    const names = async () => (await get('tower', 'members'))?.members.map(({ name, isSelf }) => [name, isSelf]).join()
    await eventually('it has the name', async () => (await names()) === 'desk,true', 200_000)
    await mesh.end('desk')
    const url = (await readFile(mesh.stage.path('tower', 'api'), 'utf8')).trim()
    const push = { method: 'POST', headers: { authorization: `Token ${secret}` }, body: 'room value=21.5' }
    expect((await fetch(`${url}/api/v2/write`, push)).status).to.equal(204)
    expect(await mesh.did('tower', 'signal', 'export', 'heat', '--site', 'desk')).to.include('21.5')
    expect((await mesh.json('tower', 'pin', 'status', cid)).copies).to.have.lengthOf(1)
  })

  it('is found by a sensor that was away and reaches only a light node', async () => {
    mesh.move('sensor', 'failing')
    await mesh.run('sensor')
    await mesh.succeeds('sensor', 'kv', 'get', 'later')
  })

  it('asks for the place of each folder and for a backup until it has both, also after a restart', async () => {
    await mesh.end('tower')
    await mesh.run('tower')
    const advice = async () => (await get('tower', 'doctor')).findings.filter(({ check }) => check === 'successor')
    await eventually('it has read its log', async () => (await advice()).length === 2)
    const [folder, backup] = await advice()
    expect(folder.remedy).to.include(`folder join notes '${mesh.stage.path('my notes')}'`)
    expect(backup.remedy).to.include('backup -o')
    await mesh.succeeds('tower', 'folder', 'join', 'notes', mesh.stage.path('copy'))
    await mesh.did('tower', 'backup', '-o', mesh.stage.path('new.backup'))
    expect(await advice()).to.deep.equal([])
  })
})
