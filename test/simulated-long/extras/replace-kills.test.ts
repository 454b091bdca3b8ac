import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { document, eventually } from '../../helpers/processes.ts'

describe('the replacement of a member that sleeps, with kills', function () {
  this.timeout(600_000)
  let mesh: Household
  let old: string

  const atDesk = (route: string) => document(mesh.stage.path('desk'), route)
  const underWay = async () => (await atDesk('replacements')).replacements
  const waitsFor = (words: string) =>
    eventually(`it waits for ${words}`, async () => (await underWay())[0].waiting.includes(words), 200_000)

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    const ticket = await mesh.did('desk', 'invite', '--sleeps', '-q')
    await mesh.did('old', 'join', ticket.trim(), '--name', 'old', '--profile', 'test')
    await mesh.runApart('old')
    old = await mesh.peerId('old')
    await mkdir(mesh.stage.path('photos'))
    await writeFile(mesh.stage.path('photos', 'cat.txt'), 'a cat')
    await mesh.succeeds('old', 'kv', 'set', 'joined', '1')
    await mesh.did('old', 'folder', 'add', mesh.stage.path('photos'))
    await mesh.succeeds('old', 'folder', 'status', 'photos', '--wait')
  })
  after(() => mesh.close())

  it('waits for a member that was taken for lost, has run again, and is off when its successor starts', async () => {
    await mesh.kill('old')
    const plan = () => mesh.json('desk', 'member', 'replace', 'old', '--dry-run')
    await eventually('the old member is missed', async () => (await plan()).losses !== null)
    const ticket = await mesh.did('desk', 'member', 'replace', 'old', '--yes', '-q')
    await mesh.runApart('old')
    await mesh.succeeds('old', 'kv', 'set', 'returned', '1')
    await mesh.did('new', 'join', ticket.trim(), '--name', 'new', '--profile', 'test')
    await mesh.did('old', 'folder', 'status', 'photos', '--wait')
    await mesh.kill('old')
    await mesh.runApart('new')
    await waitsFor('old does not answer')
    await mesh.runApart('old')
  })

  it('waits for an old member that is killed before its hand-over', async () => {
    await waitsFor('--agree')
    await mesh.kill('old')
    await waitsFor('old does not answer')
    await writeFile(mesh.stage.path('photos', 'dog.txt'), 'a dog')
    await mesh.runApart('old')
  })

  it('ends after both are killed between the removal and the revocation', async () => {
    await mesh.succeeds('old', 'member', 'replace', 'old', '--agree')
    const isListed = async () =>
      (await atDesk('members')).members.some(({ peerId, status }) => peerId === old && status !== 'removed')
    while (await isListed()) await sleep(5)
    await Promise.all([mesh.kill('new'), mesh.kill('old')])
    await mesh.run('new')
    await eventually('the replacement has ended', async () => (await underWay()).length === 0, 200_000).catch(
      async (cause) => {
        throw new Error(JSON.stringify(await underWay()), { cause })
      },
    )
    await eventually('the chain lists the revocation', async () => (await atDesk('validators')).revoked.length === 1)
  })

  it('leaves a successor that sleeps, and has the folder with the last file', async () => {
    const { members } = await mesh.json('desk', 'members')
    expect(members.map(({ name, counts }) => [name, counts])).to.have.deep.members([
      ['desk', 'voter'],
      ['new', 'learner'],
    ])
    await mesh.did('new', 'folder', 'join', 'photos', mesh.stage.path('copy'))
    await mesh.succeeds('new', 'folder', 'status', 'photos', '--wait')
    expect(await readFile(mesh.stage.path('copy', 'dog.txt'), 'utf8')).to.equal('a dog')
  })
})
