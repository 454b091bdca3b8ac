import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { erase, largeBlocksOf } from '../../../helpers/content/rot.ts'
import { ROOT } from '../../../helpers/kairos.ts'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('the recovery of folders in a mesh of two operators', function () {
  this.timeout(240_000)
  let mesh: Operators
  const path = (...names: string[]) => mesh.stage.path(...names)
  const ran = (node: string, ...args: string[]) => mesh.stage.kairos(node, args)
  const folder = (node: string, ...args: string[]) => mesh.stage.json(node, ['folder', ...args])
  const succeeds = (node: string, ...args: string[]) =>
    eventually(args.join(' '), async () => (await ran(node, ...args)).code === 0)
  const copyIs = (node: string, name: string, state: string) =>
    eventually(
      `the copy of ${name} is ${state}`,
      async () => (await folder(node, 'status', name, '--wait')).copies?.hosts[0].state === state,
    )
  const recover = (to: string, key: string) => ran('beta', 'folder', 'recover', path(to), '--key-file', path(key))

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 1000, [], '--idle-epoch', '1h')
    await Promise.all([mesh.run('alpha'), mesh.run('beta')])
    await succeeds('beta', 'host', 'allow', 'alpha', '--space', '1MiB')
    await succeeds('alpha', 'pin', 'ls')
    for (const name of ['photos', 'films']) {
      mkdirSync(path(name))
      for (const file of ['a', 'b']) writeFileSync(path(name, file), `first ${file}`)
    }
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('writes a key only to a new private file outside every folder', async () => {
    const added = await folder('alpha', 'add', path('photos'), '--with', 'beta', '--key-file', path('photos.key'))
    const key = readFileSync(path('photos.key'), 'utf8')
    assert.ok(key.startsWith('AGE-SECRET-KEY-1') && added.recoveryKey === undefined)
    assert.equal(statSync(path('photos.key')).mode & 0o077, 0)
    for (const file of ['photos.key', 'photos/k', 'films/k', 'absent/k'])
      assert.match(
        (await ran('alpha', 'folder', 'add', path('films'), '--key-file', path(file))).stderr,
        /E_EXISTS|E_FOLDER_PATH/,
      )
    assert.equal(readFileSync(path('photos.key'), 'utf8'), key)
    assert.equal((await folder('alpha', 'ls')).folders.length, 1)
    assert.match(
      (await ran('alpha', 'folder', 'add', path('photos'), '--key-file', path('k'))).stderr,
      /folder key add/,
    )
    assert.ok(!existsSync(path('k')))
  })

  it('works with the bare line of a further key, until that is revoked', async () => {
    const { key, recoveryKey } = await folder('alpha', 'key', 'add', 'photos')
    writeFileSync(path('spare.key'), `\ufeffPhotos: ${recoveryKey}\r\n`, 'utf16le')
    assert.deepEqual(
      (await folder('alpha', 'key', 'ls', 'photos')).keys.map((one) => one.key),
      ['first', key],
    )
    await copyIs('alpha', 'photos', 'held')
    assert.equal((await recover('spare', 'spare.key')).code, 0)
    assert.equal(readFileSync(path('spare', 'a'), 'utf8'), 'first a')
    await folder('alpha', 'key', 'revoke', 'photos', key)
    await copyIs('alpha', 'photos', 'held')
    assert.match((await recover('revoked', 'spare.key')).stderr, /has been revoked/)
  })

  it('gives back what a full host has and names the rest, until the host has room', async () => {
    await folder('alpha', 'add', path('films'), '--key-file', path('films.key'))
    await folder('alpha', 'status', 'films', '--wait')
    await folder('alpha', 'pause', 'films')
    for (const name of ['b', 'film']) writeFileSync(path('films', name), randomBytes(1_100_000))
    await folder('alpha', 'resume', 'films')
    await folder('alpha', 'status', 'films', '--wait')
    await folder('alpha', 'hosts', 'films', '--with', 'beta')
    await copyIs('alpha', 'films', 'full')
    const { code, stdout } = await recover('part', 'films.key')
    assert.match(stdout, /Missing:\n +b: .*earlier content.*\n +film: the host had no room/)
    assert.deepEqual([code, readFileSync(path('part', 'b'), 'utf8')], [1, 'first b'])

    await succeeds('beta', 'host', 'allow', 'alpha', '--space', '10MiB')
    writeFileSync(path('films', 'c'), 'a change, which is sent at once')
    await copyIs('alpha', 'films', 'held')
    assert.equal((await recover('whole', 'films.key')).code, 0)
    assert.equal((await mesh.stage.json('beta', ['host', 'ls'])).guests[0].roots, 2)
  })

  it('skips and names a file whose block the host has lost', async () => {
    await mesh.end('alpha')
    erase(largeBlocksOf(path('beta')).find(({ size }) => size === 1_048_576)!)
    const { code, stdout } = await recover('damaged', 'films.key')
    assert.match(stdout, /Wrote 3 files.*Skipped:\n +(b|film): no host/s)
    assert.equal(code, 1)
  })

  it('ends in a syncing folder with a copy, by the commands of the manual', async () => {
    const [section] = /## After losing every machine.*?\n## /s.exec(
      readFileSync(join(ROOT, 'docs/extras/folders.md'), 'utf8'),
    )!
    const values = { '~/Photos': path('new-disk', 'Photos') }
    for (const [, line, place] of section.matchAll(/^kairos (.+?) +# (at beta|on the new machine)/gm)) {
      const args = line.split(' ').map((word) => values[word] ?? (word.endsWith('.key') ? path(word) : word))
      if (args[0] === 'run') {
        await mesh.stage.run('new')
        continue
      }
      if (args[0] === 'join') args.push('--name', 'new', '--profile', 'test')
      if (args[1] === 'add') await succeeds('new', 'pin', 'ls')
      const said = await mesh.stage.did(place === 'at beta' ? 'beta' : 'new', args)
      if (args[0] === 'invite') values['"$TICKET"'] = said.trim()
      if (args[0] === 'join') values['"$PEER"'] = /12D3\w+/.exec(said)![0]
      if (args[0] === 'chain') values['"$CHECKPOINT"'] ??= /\d+:baf\w+/.exec(said)![0]
    }
    await copyIs('new', 'photos', 'held')
    assert.partialDeepStrictEqual(await folder('new', 'status', 'photos', '--wait'), { state: 'in sync', files: 2 })
  })
})
