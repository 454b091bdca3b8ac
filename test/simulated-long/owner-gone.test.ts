import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('an owner who is gone for good', function () {
  this.timeout(600_000)
  let mesh: Household
  let beta: string

  const path = (name: string) => mesh.stage.path(name)
  const did = (node: string, command: string) => mesh.did(node, ...command.split(' '))
  const run = (node: string, command: string) => mesh.kairos(node, ...command.split(' '))
  const json = async (node: string, command: string) => JSON.parse((await run(node, `${command} --json`)).stdout)
  const says = (node: string, command: string, wanted: RegExp) =>
    eventually(`${command} on ${node} says ${wanted}`, async () => {
      const { stdout, stderr } = await run(node, command)
      return wanted.test(stdout + stderr)
    })
  const has = (file: string, text: string) =>
    eventually(`${file} is "${text}"`, async () => (await readFile(path(file), 'utf8').catch(String)) === text)
  const finding = (node: string, pattern: RegExp) =>
    eventually(`doctor on ${node} finds ${pattern}`, async () =>
      (await json(node, 'doctor')).findings.find(({ message }) => pattern.test(message)),
    )
  const follow = (node: string, { verb, args }) => mesh.did(node, ...verb.split(' '), ...args)
  async function decide(...motion: string[]) {
    const { id, state } = await mesh.json('desk', 'validator', 'move', ...motion)
    expect(state, id).to.equal('carried')
  }
  async function share(name: string, flags: string, roles: Record<string, string>) {
    await mkdir(path(`beta-${name}`))
    for (const file of ['one', 'two']) await writeFile(path(`beta-${name}/${file}`), 'first')
    await did('beta', `folder add ${path(`beta-${name}`)} --name ${name} --key-file ${path(`${name}.key`)}${flags}`)
    for (const [node, role] of Object.entries(roles)) {
      await did('beta', `folder share ${name} ${await mesh.peerId(node)} --as ${role}`)
      await mesh.succeeds(node, 'folder', 'join', name, path(`${node}-${name}`), '--cell', 'beta')
      await has(`${node}-${name}/two`, 'first')
      await did(node, `folder status ${name} --wait`)
    }
  }
  async function publish(node: string, name: string, text: string, flags = '') {
    await mkdir(path(name), { recursive: true })
    await writeFile(path(`${name}/data`), text)
    await did(node, `add -r ${path(name)}${flags}`)
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    for (const name of ['beta', 'gamma']) {
      await mesh.join(name, 'desk', '--operator', name, '--weight', '0')
      await mesh.succeeds(name, 'host', 'allow', 'mesh', '--space', '10MiB')
    }
    await mesh.join('laptop', 'desk', '--role', 'light')
    beta = await mesh.peerId('beta')
    await mesh.connect('gamma', 'beta')
    await mesh.connect('laptop', 'beta')
    await share('hosted', ' --with gamma', { desk: 'owner', laptop: 'writer' })
    await share('ahead', '', { desk: 'owner', gamma: 'writer' })
    await share('late', '', { desk: 'owner', laptop: 'writer' })
    await share('partial', '', { desk: 'owner', laptop: 'writer' })
    await did('desk', 'folder only partial one')
    await share('collected', '', { desk: 'owner' })
    await share('theirs', '', { desk: 'reader' })
    await publish('beta', 'survey', 'last', ' --with home --wait')
    await mesh.succeeds('desk', 'pin', 'add', '@beta/survey', '--follow')
    await publish('desk', 'ours', 'first', ' --with beta --wait')
    await did('beta', 'space create crew --share home')
    await did('beta', 'reg set crew/cook ann')
    await says('desk', 'reg get crew/cook', /ann/)
    expect((await run('desk', 'folder move hosted')).stderr).to.include('has not left the mesh')

    // The owner misses the last version of three folders. A host, a running device and an absent device have them.
    await mesh.end('desk')
    await writeFile(path('beta-late/one'), 'second')
    await has('laptop-late/one', 'second')
    await did('laptop', 'folder status late --wait')
    await mesh.end('laptop')
    for (const name of ['hosted', 'ahead']) await writeFile(path(`beta-${name}/one`), 'second')
    await rm(path('beta-ahead/two'))
    await did('beta', 'folder status ahead --wait')
    await says('beta', 'folder status hosted --wait', /state: +in sync[^]*gamma: held$/m)
    await says('gamma', 'folder status ahead --wait', /1 file/)
    await mesh.end('beta')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'kv', 'set', 'back', '1')
    await decide('remove-operator', 'beta')
    await mesh.connect('desk', 'gamma')
    await says('gamma', 'folder status ahead', /has left the mesh/)
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('is never waited for', async () => {
    await says('desk', 'folder status hosted', /beta has left the mesh; run `kairos folder move/)
    for (const node of ['desk', 'gamma'])
      for (const command of ['doctor --all', 'status', 'folder status', 'recover --dry-run'])
        expect((await run(node, command)).stdout).not.to.match(/start (beta|its nodes)|waiting for beta/)
  })

  it('leaves a folder that an owner moves with the version that only a host has', async () => {
    expect(await json('desk', 'folder move hosted')).to.include({ cell: 'home' })
    await has('desk-hosted/one', 'second')
    await says('desk', 'folder status hosted --wait', /state: +in sync[^]*gamma: held$/m)
    expect((await json('desk', 'folder status hosted')).members.map(({ name }) => name)).not.to.include('beta')
    await did('gamma', `folder recover ${path('recovered')} --key-file ${path('hosted.key')}`)
    await has('recovered/one', 'second')
  })

  it('leaves a folder that only an owner moves, with the version that only another device has', async () => {
    expect((await run('gamma', 'folder move ahead')).stderr).to.include('only an owner')
    await did('desk', 'folder move ahead')
    await has('desk-ahead/one', 'second')
    await says('desk', 'folder status ahead --wait', /1 file/)
    await writeFile(path('gamma-ahead/three'), 'new')
    await has('desk-ahead/three', 'new')
  })

  it('leaves folders whose blocks were collected, and whose devices send the files again', async () => {
    await did('desk', 'folder move late')
    await did('desk', 'repo gc')
    await did('desk', 'folder move collected')
    await says('desk', 'folder status collected --wait', /in sync[^]*2 files/)
    expect((await run('desk', 'folder move partial')).stderr).to.include('--force')
    await did('desk', 'folder move partial --force')
    await did('desk', 'folder only partial --all')
  })

  it('leaves a folder whose absent device follows later, and brings its version', async () => {
    await mesh.run('laptop')
    await has('desk-late/one', 'second')
    await has('laptop-hosted/one', 'second')
    await has('desk-partial/two', 'first')
    expect(await json('desk', 'folder status late --wait')).to.deep.include({ conflicts: [] })
  })

  it('leaves a reader its files, which can become a new folder', async () => {
    expect((await run('desk', 'folder move theirs')).stderr).to.include('folder add DIRECTORY')
    await did('desk', 'folder rm theirs --yes')
    await did('desk', `folder add ${path('desk-theirs')} --name theirs`)
    await says('desk', 'folder status theirs --wait', /in sync[^]*2 files/)
  })

  it('leaves a data set that a keeper reads and continues', async () => {
    expect((await run('desk', 'cat @beta/survey/data')).stderr).to.include('beta has left the mesh')
    expect(await did('desk', 'cat @beta/survey/data --stale')).to.equal('last')
    for (const action of (await finding('desk', /gets no new versions/)).actions) await follow('desk', action)
    expect(await did('desk', 'cat @survey/data')).to.equal('last')
    expect((await finding('desk', /still keeps/)).actions[0]).to.deep.include({ verb: 'host rm', args: ['beta'] })
  })

  it('no longer counts as a keeper', async () => {
    await eventually('the copy has ended', async () =>
      (await json('desk', 'host ls')).hosts.every(({ cell }) => cell !== 'beta'),
    )
    expect(await did('desk', 'share ls')).not.to.include('beta')
  })

  it('leaves a space that can be read and removed', async () => {
    await finding('desk', /nobody can write crew/)
    expect((await run('desk', 'reg set crew/cook bob')).stderr).to.include('its writers have left the mesh')
    expect(await did('desk', 'reg get crew/cook')).to.include('ann')
    await did('desk', 'space rm crew --force')
  })

  it('is not the home again when it returns', async () => {
    await decide('operator', '--name', 'beta', '--cell', 'beta', '--weight', '0', '--member', beta)
    await mesh.run('beta')
    await mesh.connect('laptop', 'beta')
    await writeFile(path('beta-hosted/one'), 'at the old home')
    await says('beta', 'folder status hosted --wait', /in sync/)
    for (const node of ['desk', 'laptop']) {
      expect(await json(node, 'folder status hosted --wait')).to.include({ cell: 'home', state: 'in sync' })
      await has(`${node}-hosted/one`, 'second')
    }
  })
})
