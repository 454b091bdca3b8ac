import assert from 'node:assert/strict'
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises'
import { readdirSync, readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'

describe('folders whose home cell is restored from a backup', function () {
  this.timeout(240_000)
  let mesh: Operators
  let recoveries = 0
  const path = (name: string) => mesh.stage.path(name)
  const run = (node: string, command: string) => mesh.stage.kairos(node, command.split(' '))
  const did = (node: string, command: string) => mesh.stage.did(node, command.split(' '))
  const says = (node: string, command: string, wanted: RegExp) =>
    eventually(`${command} on ${node} says ${wanted}`, async () => wanted.test((await run(node, command)).stdout))
  const filesIn = (directory: string) =>
    Object.fromEntries(
      readdirSync(path(directory))
        .filter((name) => name !== '.kairos-folder')
        .map((name) => [name, readFileSync(path(`${directory}/${name}`), 'utf8')]),
    )
  const has = (directory: string, files: object) =>
    eventually(`${directory} has ${JSON.stringify(files)}`, () =>
      Promise.try(() => isDeepStrictEqual(filesIn(directory), files)).catch(() => false),
    )
  const held = (name: string) => says('desk', `folder status ${name} --wait`, /state: +in sync[^]*friend: held$/m)
  const recover = async (key: string) => {
    const directory = `recovered-${++recoveries}`
    const ended = await run('friend', `folder recover ${path(directory)} --key-file ${path(key)}`)
    return { ...ended, files: filesIn(directory) }
  }
  const add = async (name: string, flags = '') => {
    await mkdir(path(name))
    await writeFile(path(`${name}/thesis`), 'first draft')
    await did('desk', `folder add ${path(name)} --key-file ${path(`${name}.key`)}${flags}`)
  }
  const backUp = async (flags = '') => {
    await rm(path('backup'), { force: true })
    await did('desk', `backup${flags} -o ${path('backup')}`)
  }
  const restoreUnconfirmed = async (meanwhile?: () => Promise<unknown>) => {
    await mesh.end('desk')
    await meanwhile?.()
    await did('desk', `restore ${path('backup')} --yes`)
    await mesh.run('desk')
  }
  const restore = (meanwhile?: () => Promise<unknown>) =>
    restoreUnconfirmed(meanwhile).then(() => did('desk', 'share confirm'))
  const loseNode = () => rm(path('desk'), { recursive: true })

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['desk', 'friend'], 1000, [], '--idle-epoch', '1h')
    await Promise.all([mesh.run('desk'), mesh.run('friend')])
    await says('friend', 'host allow desk --space 10MiB', /may keep/)
    await says('desk', 'members ls', /voter/)
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('get back the files, keys and devices that only the host has, and go on sending to it', async () => {
    await add('docs', ' --with friend')
    await held('docs')
    await backUp()
    await did('desk', `folder key add docs --key-file ${path('spare.key')}`)
    await did('desk', 'folder share docs friend --as writer')
    await writeFile(path('docs/thesis'), 'second draft')
    await writeFile(path('docs/notes'), 'only at the host')
    await held('docs')
    await restore(async () => {
      await loseNode()
      await rm(path('docs/notes'))
      await writeFile(path('docs/thesis'), 'first draft')
    })
    const files = { thesis: 'second draft', notes: 'only at the host' }
    await has('docs', files)
    await did('friend', `folder join docs ${path('friend-docs')} --cell desk`)
    await has('friend-docs', files)
    await writeFile(path('friend-docs/thesis'), 'third draft')
    await has('docs', { ...files, thesis: 'third draft' })
    await held('docs')
    for (const key of ['docs.key', 'spare.key']) {
      const recovered = await recover(key)
      assert.deepEqual([recovered.code, recovered.files], [0, filesIn('docs')], recovered.stderr)
    }
  })

  it('keep newer files under their names on every device, without a conflict copy', async () => {
    await backUp()
    await writeFile(path('friend-docs/thesis'), 'fourth draft')
    const files = { thesis: 'fourth draft', notes: 'only at the host' }
    await has('docs', files)
    await did('desk', 'folder hosts docs --with=')
    await restore(() => writeFile(path('docs/thesis'), 'third draft'))
    await has('docs', files)
    await says('friend', 'folder status docs --wait', /in sync/)
    assert.deepEqual(filesIn('friend-docs'), files)
  })

  it('drop their symbolic links again if those were turned off after the backup', async () => {
    await add('linked', ' --with friend')
    await did('desk', 'folder symlinks linked on')
    await symlink('thesis', path('linked/shortcut'))
    await held('linked')
    await backUp()
    await did('desk', 'folder symlinks linked off')
    await rm(path('linked/shortcut'))
    await writeFile(path('linked/notes'), 'only at the host')
    const files = filesIn('linked')
    // A recovery finds the notes earlier, but a host defends only a head that it has confirmed.
    await held('linked')
    await restore(() => Promise.all([loseNode(), rm(path('linked/notes'))]))
    await eventually('the notes are back', () => readdirSync(path('linked')).includes('notes'))
    await did('desk', `folder restore linked --to ${path('unlinked')}`)
    assert.deepEqual(filesIn('unlinked'), files)
  })

  it('name a way out that works if access was changed on both sides, and a recovery admits that changes are missing', async () => {
    await add('forked', ' --with friend')
    await held('forked')
    await backUp()
    await did('desk', 'folder share forked friend --as reader')
    await did('desk', 'folder share forked friend --as writer')
    await writeFile(path('forked/notes'), 'only at the host')
    await held('forked')
    await mesh.end('friend')
    await restore(() => Promise.all([loseNode(), rm(path('forked/notes'))]))
    await says('desk', 'folder status forked --wait', /in sync/)
    await did('desk', 'folder key add forked')
    await writeFile(path('forked/thesis'), 'second draft')
    await mesh.run('friend')
    await says('desk', 'folder status forked --wait', /friend: refused .*kairos folder rm \w+ --everywhere/)
    const { code, stdout, stderr, files } = await recover('forked.key')
    assert.equal(code, 1)
    assert.match(stdout + stderr, /was restored to an earlier state, and its later changes are missing/)
    assert.deepEqual(files, { thesis: 'first draft', notes: 'only at the host' })
    const [, remove] = /kairos (folder rm \w+ --everywhere)/.exec((await run('desk', 'folder status forked')).stdout)!
    await did('desk', `${remove} --yes`)
    await did('desk', `folder add ${path('forked')} --key-file ${path('anew.key')} --with friend`)
    await held('forked')
    const anew = await recover('anew.key')
    assert.deepEqual([anew.code, anew.files], [0, filesIn('forked')], anew.stderr)
  })

  it('merge what only the host has after they have overtaken it, but leave a removed writer’s files to a person', async () => {
    const names = ['shared', 'edited', 'unshared']
    const files = { thesis: 'first draft', notes: 'only at the host' }
    for (const name of names) await add(name, ' --with friend')
    await did('desk', 'folder share unshared friend --as writer')
    await did('friend', `folder join unshared ${path('removed')} --cell desk`)
    for (const name of names) await held(name)
    await backUp()
    for (const name of ['shared', 'edited', 'removed']) await writeFile(path(`${name}/notes`), files.notes)
    await has('unshared', files)
    for (const name of names) await held(name)
    const friend = JSON.parse(await did('friend', 'id --json')).peerId
    await mesh.end('friend')
    await restore(() => Promise.all([loseNode(), ...names.map((name) => rm(path(`${name}/notes`)))]))
    await writeFile(path('edited/thesis'), 'second draft')
    await says('desk', 'folder status edited --wait', /in sync/)
    await did('desk', 'folder key add shared')
    await did('desk', `folder unshare unshared ${friend}`)
    await mesh.run('friend')
    await has('shared', files)
    await eventually('the notes are back', () => readdirSync(path('edited')).includes('notes'))
    await says('desk', 'folder status unshared --wait', /friend: refused .*copy the missing ones/)
    for (const name of ['shared', 'edited']) await held(name)
    assert.deepEqual(filesIn('edited'), { ...files, thesis: 'second draft' })
    assert.deepEqual((await recover('unshared.key')).files, files)
    assert.deepEqual(filesIn('unshared'), { thesis: 'first draft' })
    await writeFile(path('unshared/notes'), files.notes)
    await held('unshared')
  })

  it('catch up from a host, but send it nothing until the owner confirms its copies', async () => {
    await add('diary', ' --with friend')
    const pins = []
    for (const name of ['ended', 'renewed']) {
      await writeFile(path(name), name)
      pins.push((await did('desk', `add -Q ${path(name)}`)).trim())
      await did('desk', `pin add ${pins.at(-1)} --with friend --wait`)
    }
    await did('desk', 'host allow friend --space 1MiB --share mesh')
    await held('diary')
    await backUp()
    await writeFile(path('diary/later'), 'only at the host')
    await held('diary')
    await restoreUnconfirmed(async () => {
      await loseNode()
      await rm(path('diary/later'))
    })
    await has('diary', { thesis: 'first draft', later: 'only at the host' })
    await writeFile(path('diary/new'), 'after the restore')
    await says('desk', 'folder status diary', /friend: fetching.*share confirm/)
    const rows = async () => JSON.parse(await did('desk', 'share ls --json')).shares
    const open = async () => (await rows()).filter((row) => /copy|tenant/.test(row.kind) && !row.isUnconfirmed)
    assert.deepEqual(await open(), [])
    assert.ok((await rows()).some(({ kind }) => kind === 'tenant'))
    assert.equal(
      await did('friend', `query block ${pins[0]} --peer desk --json`).then((text) => /sizeBytes/.test(text)),
      false,
    )

    await did('desk', `pin add ${pins[0]} --without friend`)
    await did('desk', `pin add ${pins[1]} --with friend --wait`)
    assert.deepEqual(
      (await open()).map(({ name }) => name),
      [pins[1]],
    )
    await did('desk', 'share confirm')
    await held('diary')
    assert.ok((await rows()).every(({ name }) => !name.startsWith(pins[0])))
  })

  it('get their content from the host if the backup has none, and one that is lost blocks no other', async () => {
    await add('lost')
    await says('desk', 'folder status lost --wait', /in sync/)
    await held('docs')
    await backUp(' --no-content')
    await restore(loseNode)
    await held('docs')
    await says('desk', 'folder status lost --wait', /failed: .*lacks stored content.*kairos folder rm/)
    await did('desk', 'folder rm lost --yes')
    await did('desk', `folder add ${path('lost')} --name again`)
    await says('desk', 'folder status again --wait', /in sync/)
    await did('desk', `folder restore again --to ${path('stored')}`)
    assert.deepEqual(filesIn('stored'), { thesis: 'first draft' })
    const [, remove] = /kairos .*?(folder rm \w+ --everywhere)/.exec((await run('desk', 'folder history lost')).stderr)!
    await did('desk', `${remove} --yes`)
  })
})
