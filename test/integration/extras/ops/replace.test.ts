import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'chai'
import { Household } from '../../../helpers/cell/household.ts'
import { document, eventually } from '../../../helpers/processes.ts'

describe('the replacement of a member', function () {
  this.timeout(400_000)
  let mesh: Household
  let cid: string
  let acknowledged: { pins: string[]; values: number[] }

  const enter = (name: string, ticket: string) =>
    mesh.did(name, 'join', ticket.trim(), '--name', name, '--profile', 'test')
  const underWay = async (at: string) => (await document(mesh.stage.path(at), 'replacements'))?.replacements
  async function pin(at: string, input: string): Promise<string> {
    const args = ['add', '-Q', '-', '--pin', '--wait', '--rmin', '1', '--rmax', '1']
    return (await mesh.stage.did(at, args, { input })).trim().split('\n').at(-1)
  }
  async function finished(at: string, revoked: number): Promise<void> {
    const look = async () => (await document(mesh.stage.path(at), 'validators'))?.revoked.length === revoked
    await eventually('the chain lists the revocation', look, 200_000).catch(async (cause) => {
      throw new Error(JSON.stringify(await underWay(at)), { cause })
    })
    await eventually('the replacement has ended', async () => (await underWay(at)).length === 0)
  }

  /** Pins and pushes on the old node until it refuses both. */
  async function writeToTheEnd(): Promise<typeof acknowledged> {
    const read = async (file: string) => (await readFile(mesh.stage.path('old', file), 'utf8')).trim()
    const [url, authorization] = [await read('api'), `Bearer ${await read('api.token')}`]
    const push = async (value: number) => {
      const headers = { authorization, 'content-type': 'application/json' }
      const body = JSON.stringify({ values: [value] })
      const response = await fetch(`${url}/api/v1/signals/heat/readings`, { method: 'POST', headers, body })
      if (!response.ok) expect(await response.text()).to.include('has been replaced')
      return response.ok
    }
    const written: typeof acknowledged = { pins: [], values: [] }
    for (let value = 7000.5; await push(value); await sleep(100)) written.values.push(value++)
    for (; ; await sleep(300)) {
      const args = ['add', '-Q', '-', '--pin']
      const { code, stdout, stderr } = await mesh.stage.kairos('old', args, { input: `late ${written.pins.length}` })
      if (code !== 0 || stderr.includes('not pinned yet')) return written
      written.pins.push(stdout.trim())
    }
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('old')
    await mesh.succeeds('old', 'member', 'label', 'old', 'rack=r1')
    cid = await pin('old', 'precious')
    await mkdir(mesh.stage.path('photos'))
    await writeFile(mesh.stage.path('photos', 'cat.txt'), 'a cat')
    await mesh.did('old', 'folder', 'add', mesh.stage.path('photos'), '--key-file', mesh.stage.path('photos.key'))
    await mesh.did('old', 'folder', 'key', 'add', 'photos')
    await mesh.did('old', ...'signal add heat --push --level --slot 1h --keep 1d'.split(' '))
    await writeFile(mesh.stage.path('heat.csv'), 'time,value\n2025-01-31 10:00,21.5\n')
    await mesh.did('old', 'signal', 'import', 'heat', mesh.stage.path('heat.csv'))
  })
  after(() => mesh.close())

  it('voids the ticket when it is cancelled', async () => {
    const ticket = await mesh.did('old', 'member', 'replace', 'old', '-q')
    await mesh.did('old', 'member', 'replace', 'old', '--cancel')
    expect((await mesh.kairos('late', 'join', ticket.trim(), '--profile', 'test')).stderr).to.include('E_TICKET_USED')
  })

  it('keeps a running only node while its folder is paused, and goes on after a kill of the successor', async () => {
    await mesh.did('old', 'folder', 'pause', 'photos')
    await writeFile(mesh.stage.path('photos', 'dog.txt'), 'a dog')
    await enter('new', await mesh.did('old', 'member', 'replace', 'old', '-q'))
    await mesh.runApart('new')
    await eventually('it waits', async () => (await underWay('old'))[0].waiting.includes('paused'), 200_000)
    await mesh.kill('new')
    await mesh.did('old', 'folder', 'resume', 'photos')
    await mesh.run('new')
    ;[acknowledged] = await Promise.all([writeToTheEnd(), finished('new', 1)])
    const warnings = async () => String((await document(mesh.stage.path('old'), 'status'))?.warnings)
    await eventually('the old node learns of its end', async () => (await warnings()).includes('E_CERT_REVOKED'))
    expect(await warnings()).not.to.include('kairos recover')
    expect((await mesh.stage.kairos('old', ['add', '-'], { input: 'too late' })).stderr).to.include('was removed')
    await mesh.end('old')
  })

  it('leaves the successor with the copies, vote, rights, labels and chain of the old node', async () => {
    const { members } = await mesh.json('new', 'members')
    expect(members).to.have.lengthOf(1)
    expect(members[0]).to.deep.include({ name: 'new', status: 'voter', labels: { rack: 'r1' } })
    expect((await mesh.json('new', 'id')).rights).to.have.members(['issue', 'found'])
    expect(await mesh.did('new', 'cat', cid)).to.equal('precious')
    await mesh.signers('new', ['new'])
    expect(await mesh.did('new', 'chain', 'status')).not.to.match(/recover|break/i)
  })

  it('has handed over the folder with its last change, and the readings', async () => {
    expect(await mesh.did('new', 'folder', 'ls')).to.include('folder join NAME')
    await mesh.did('new', 'folder', 'join', 'photos', mesh.stage.path('copy'))
    await mesh.succeeds('new', 'folder', 'status', 'photos', '--wait')
    expect(await readFile(mesh.stage.path('copy', 'dog.txt'), 'utf8')).to.equal('a dog')
    expect(await mesh.did('new', 'signal', 'export', 'heat')).to.include('21.5')
  })

  it('has all that the old node acknowledged in its last moments', async () => {
    const exported = await mesh.did('new', 'signal', 'export', 'heat')
    expect(acknowledged.values.filter((value) => !exported.includes(String(value)))).to.deep.equal([])
    for (const [at, late] of acknowledged.pins.entries())
      expect(await mesh.did('new', 'cat', late)).to.equal(`late ${at}`)
  })

  it('has taken the old key off the folder, and kept the further recovery key', async () => {
    const { members, warnings } = await mesh.json('new', 'folder', 'status', 'photos')
    expect([members.map(({ name }) => name), warnings]).to.deep.equal([['new'], []])
    const { keys } = await mesh.json('new', 'folder', 'key', 'ls', 'photos')
    expect(keys.map(({ issuerName }) => issuerName)).to.deep.equal([null, 'new'])
  })

  it('knows a laptop that it has never met by its name, and still does after its removal', async () => {
    const ticket = await mesh.did('new', 'invite', '--sleeps', '-q')
    await enter('laptop', ticket)
    await mesh.end('new')
    await mesh.run('new')
    await mesh.succeeds('new', 'members')
    const { members } = await mesh.json('new', 'folder', 'share', 'photos', 'laptop', '--as', 'writer')
    expect(members.map(({ name }) => name)).to.have.members(['new', 'laptop'])
    await mesh.did('new', 'member', 'rm', 'laptop', '--lost')
    expect((await mesh.kairos('new', 'folder', 'share', 'photos', 'laptop', '--as', 'reader')).code).to.equal(3)
    expect((await mesh.json('new', 'folder', 'unshare', 'photos', 'laptop')).members).to.have.lengthOf(1)
  })

  it('lists what a dead validator takes with it, asks, and continues the chain', async () => {
    const only = await pin('new', 'only here')
    await mesh.join('two', 'new')
    await mesh.join('three', 'new')
    await mesh.signers('two', ['new', 'two', 'three'])
    const copies = () => mesh.did('new', 'folder', 'status', 'photos')
    await eventually('the folder has a second copy', async () => /complete on [23] nodes/.test(await copies()), 200_000)
    await mesh.end('new')
    await mesh.succeeds('two', 'members')
    const asked = await mesh.kairos('two', 'member', 'replace', 'new')
    expect(asked.code).not.to.equal(0)
    expect(asked.stderr).to.include(only).and.include('no other owner').and.include('--yes')
    expect(asked.stderr).to.include('is lost:\n')
    expect(await underWay('two')).to.deep.equal([])
    await enter('four', await mesh.did('two', 'member', 'replace', 'new', '--yes', '-q'))
    await mesh.run('four')
    await finished('two', 3)
    const [{ members }] = (await mesh.json('two', 'validators')).operators
    expect(members.filter(({ isValidator }) => isValidator).map(({ name }) => name)).to.deep.equal(['four'])
    expect((await mesh.json('four', 'id')).rights).to.include('found')
  })

  it('gives the files of a dead owner’s folder to its recovery key, without a host', async () => {
    const [saved, key] = [mesh.stage.path('saved'), mesh.stage.path('photos.key')]
    await mesh.succeeds('four', 'folder', 'recover', saved, '--key-file', key)
    expect(await readFile(mesh.stage.path('saved', 'dog.txt'), 'utf8')).to.equal('a dog')
  })

  it('does the same when the only owner has left by force, and doctor names the folder', async () => {
    const [notes, key] = [mesh.stage.path('notes'), mesh.stage.path('notes.key')]
    await mkdir(notes)
    await writeFile(`${notes}/todo.txt`, 'move house')
    await mesh.join('tablet', 'two', '--sleeps')
    await mesh.succeeds('tablet', 'members')
    await mesh.did('tablet', 'folder', 'add', notes, '--key-file', key)
    await mesh.succeeds('tablet', 'folder', 'status', 'notes', '--wait')
    const { id } = await mesh.json('tablet', 'folder', 'status', 'notes')
    const { stderr } = await mesh.kairos('tablet', 'leave', '--yes')
    expect(stderr).to.include('E_FOLDER_LAST_OWNER').and.include(id.slice(0, 12))
    await eventually('another node has the folder', async () =>
      /complete on [2-9] nodes/.test(await mesh.did('tablet', 'folder', 'status', 'notes')),
    )
    await mesh.did('tablet', 'leave', '--yes', '--no-drain')
    const finding = `no owner of folder ${id.slice(0, 12)}`
    await eventually('doctor names it', async () =>
      (await mesh.kairos('two', 'doctor', '--all')).stdout.includes(finding),
    )
    await mesh.succeeds('two', 'folder', 'recover', `${notes}-saved`, '--key-file', key)
    expect(await readFile(`${notes}-saved/todo.txt`, 'utf8')).to.equal('move house')
  })

  it('lets an owner leave once another device owns the folder too', async () => {
    await mkdir(mesh.stage.path('plans'))
    await mesh.join('pad', 'two', '--sleeps')
    await mesh.succeeds('pad', 'members')
    await mesh.did('pad', 'folder', 'add', mesh.stage.path('plans'))
    await mesh.succeeds('pad', 'folder', 'share', 'plans', 'two', '--as', 'writer')
    expect((await mesh.kairos('pad', 'leave', '--yes')).stderr).to.include('E_FOLDER_LAST_OWNER')
    await mesh.did('pad', 'folder', 'share', 'plans', 'two', '--as', 'owner')
    await mesh.did('pad', 'leave', '--yes')
  })

  it('points to a recovery when the cell has no quorum', async () => {
    await Promise.all([mesh.end('three'), mesh.end('four')])
    const { code, stderr } = await mesh.kairos('two', 'member', 'replace', 'three')
    expect(code).to.equal(5)
    expect(stderr).to.match(/`kairos --path \S+ recover` first/)
  })
})
