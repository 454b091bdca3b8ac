import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { settledStamp } from '../../../node/base/storage/stamps.ts'
import { findSources, Omissions, readSource, writeTar } from '../../../node/files/content/index.ts'
import { Household } from '../../helpers/cell/household.ts'
import { writeTree } from '../../helpers/content/gateway.ts'
import { kairos, startKairos } from '../../helpers/kairos.ts'
import { needs } from '../../helpers/systems.ts'
import { until } from '../../helpers/until.ts'

describe('trees', () => {
  let mesh: Household
  let made = 0
  const run = (...args: string[]) => mesh.kairos('desk', ...args)
  const place = (): string => mesh.stage.path(`tree${++made}`)
  const tree = (files: Record<string, string>) => writeTree(place(), files)
  const add = async (path: string, ...flags: string[]) => (await mesh.did('desk', 'add', '-rQ', path, ...flags)).trim()
  const rowsOf = (text: string) =>
    text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  const assertEqual = (a: string, b: string) => execFileSync('diff', ['-r', '--no-dereference', a, b])
  const read = (name: string) => fs.readFileSync(mesh.stage.path('desk', name), 'utf8').trim()
  async function settle(): Promise<void> {
    fs.writeFileSync(mesh.stage.path('clock'), '.')
    const written = fs.statSync(mesh.stage.path('clock'))
    await until(() => settledStamp(written, Date.now()) !== '')
  }
  before(async function () {
    needs(this, 'Linux')
    mesh = await Household.open()
    await mesh.found('desk')
  })
  after(() => mesh?.close())

  describe('that are added again', () => {
    it('are read only where they have changed, and give the rows of a first add', async () => {
      const path = await tree({ 'a/1': 'one', 'a/2': 'two', 'b/c/3': 'three', gone: 'x' })
      await settle()
      await add(path)
      fs.writeFileSync(join(path, 'a/2'), 'TWO')
      fs.writeFileSync(join(path, 'new'), 'new')
      fs.rmSync(join(path, 'gone'))
      const { stdout, stderr } = await run('add', '-r', path)
      expect(stderr).to.include('1 added, 1 changed, 1 removed and 2 unchanged since the last add; read 2 files (6 B)')
      expect(stdout).to.equal((await run('add', '-rn', path)).stdout)
      const root = rowsOf((await run('add', '-r', '--json', '--reread', path)).stdout).findLast((row) => row.cid)
      expect(root.changes).to.include({ unchanged: 4, readFiles: 4 })
    })

    it('give the rows of a fresh reading after many small changes, which are only appended to their record', async () => {
      const path = await tree(Object.fromEntries(Array.from({ length: 200 }, (_, n) => [`${n % 50}/${n}`, `${n}`])))
      await settle()
      await add(path)
      for (const edit of [
        () => (fs.rmSync(join(path, '7'), { recursive: true }), fs.writeFileSync(join(path, '7'), 'a file')),
        () => (fs.rmSync(join(path, '7')), fs.renameSync(join(path, '8'), join(path, '7'))),
        () => fs.writeFileSync(join(path, '7/8'), '9'),
      ]) {
        edit()
        await settle()
        expect((await run('add', '-r', path)).stdout).to.equal((await run('add', '-rn', path)).stdout)
      }
      expect((await run('add', '-r', path)).stderr).to.include('0 removed and 196 unchanged since the last add; read 0')
    })

    it('become versions with the size of the whole tree, which every reading verb finds by --at', async () => {
      const path = await tree({ 'a/1': 'one', 'a/2': 'two', 'b/c/3': 'three' })
      const addAgain = () => run('add', '-rQ', path, '--name', 'counted')
      await settle()
      const first = (await addAgain()).stdout.trim()
      fs.rmSync(join(path, 'b'), { recursive: true })
      expect(await addAgain()).to.include({ code: 0 })
      fs.writeFileSync(join(path, 'a/2'), 'second')
      await addAgain()
      const { versions } = JSON.parse((await run('name', 'history', 'counted', '--json')).stdout)
      expect(versions.map(({ files, bytes }) => `${files} files, ${bytes} B`)).to.deep.equal([
        '2 files, 9 B',
        '2 files, 6 B',
        '3 files, 11 B',
      ])
      fs.rmSync(join(path, 'a'), { recursive: true })
      expect((await addAgain()).stderr).to.include('the new version has no files')

      expect((await run('ls', 'counted/b', '--at', '1')).stdout).to.include('c/')
      expect((await run('stat', 'counted', '--at', '1')).stdout).to.include(first)
      expect((await run('diff', 'counted', 'counted', '--at', '2')).stdout).to.equal('changed  a/2  (3 B -> 6 B)\n')
      await mesh.did('desk', 'get', 'counted', '--at', '1', '-o', path)
      expect(fs.readFileSync(join(path, 'b/c/3'), 'utf8')).to.equal('three')
      const headers = { authorization: `Bearer ${read('api.token')}` }
      const answer = await fetch(`${read('api')}/api/v1/cat?path=counted/a/2&at=2`, { headers })
      expect(await answer.text()).to.equal('two')
    })

    it('are read in full with another layout, and after the node has lost their blocks', async () => {
      const path = await tree({ 'a/1': 'only here', b: 'and here' })
      await settle()
      const cid = await add(path, '--no-pin')
      await mesh.did('desk', 'repo', 'gc')
      expect((await run('add', '-rQ', '--no-pin', path)).stderr).to.include('read 2 files')
      expect(await mesh.did('desk', 'cat', `${cid}/a/1`)).to.equal('only here')
      expect(await add(path, '--no-pin', '--cid-version', '0')).to.equal(await add(path, '-n', '--cid-version', '0'))
    })

    it('cannot build on a tree that the caller may not read, or that was not named as a base', async () => {
      const cid = await add(await tree({ secret: 'private' }))
      const other = await add(await tree({ open: 'known' }))
      const send = async (token: string, bases: string) => {
        const entries = [{ path: 'mine', type: 'directory', size: 0, cid }]
        const body = Buffer.concat(await Array.fromAsync(writeTar(entries as never, { hasCids: true })))
        const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/x-tar' }
        return (
          await fetch(`${read('api')}/api/v1/add?pin=false&bases=${bases}`, { method: 'POST', headers, body })
        ).text()
      }
      const token = (await mesh.did('desk', 'token', 'create', 'adder', '--allow', 'content.add', '-q')).trim()
      expect(await send(token, cid)).to.include('E_BASE_UNUSABLE')
      expect(await send(read('api.token'), other)).to.include('E_BASE_UNUSABLE')
      expect(JSON.parse(await send(read('api.token'), cid)).cid).to.equal(cid)
    })
  })

  describe('of a real machine', () => {
    it('go in without the files that vanish meanwhile', async () => {
      const path = await tree({ a: 'stays', b: 'goes', 'c/d': 'goes too', e: 'becomes a link' })
      const [omitted, options] = [new Omissions(), { recursive: true, note() {} } as never]
      const [source] = await findSources([path], options, omitted)
      for (const name of ['b', 'c', 'e']) fs.rmSync(join(path, name), { recursive: true })
      fs.symlinkSync('a', join(path, 'e'))
      const files = (await Array.fromAsync(readSource(source!, options, omitted))).filter(({ type }) => type === 'file')
      expect(files).to.have.length(1)
      expect(omitted.describe().join()).to.include('3 paths deleted during the reading')
    })

    it('are refused with all that cannot be read, unless a flag leaves that out', async () => {
      const path = await tree({ good: 'x' })
      for (const name of ['caf\xe9', 'na\xefve']) fs.writeFileSync(Buffer.from(`${path}/${name}`, 'latin1'), 'x')
      const { code, stderr } = await run('add', '-r', path)
      expect(code).not.to.equal(0)
      expect(stderr).to.include('caf\\xe9').and.include('na\\xefve').and.include('--skip-unreadable')
      const skipped = await run('add', '-rQ', path, '--skip-unreadable')
      expect(skipped.stderr).to.include('left out: 2 paths that cannot be read')
      expect(await mesh.did('desk', 'ls', skipped.stdout.trim())).to.match(/^\S+ +1 B {2}good\n$/)
    })

    it('are saved and updated in a working directory whose name is not UTF-8', async () => {
      const [first, second] = [await tree({ 'a/b': 'x' }), await tree({ 'a/b': 'y' })]
      const [parent, cwd] = [await tree({ other: '' }), place()]
      const latin1 = Buffer.from(`${parent}/caf\xe9`, 'latin1')
      fs.mkdirSync(latin1)
      fs.symlinkSync(latin1, cwd)
      const get = (...args: string[]) =>
        kairos(['--path', mesh.stage.path('desk'), 'get', ...args, '-o', 'copy'], { cwd })
      expect(await get(await add(first, '--preserve-mode'))).to.include({ code: 0 })
      assertEqual(first, join(cwd, 'copy'))
      expect(await get(await add(second), '--update')).to.include({ code: 0 })
      assertEqual(second, join(cwd, 'copy'))
    })

    it('have their links to the outside reported', async () => {
      const path = await tree({ 'a/b': 'x' })
      fs.symlinkSync('../a/b', join(path, 'a/inside'))
      fs.symlinkSync('../../desk', join(path, 'a/outside'))
      const { stderr } = await run('add', '-rQ', path)
      expect(stderr).to.include(`behind 1 link out of the tree: ${path}/a/outside -> ../../desk`)
    })

    it('come back from the greatest depth that add accepts, wherever they are put', async () => {
      const [path, copy] = [place(), join(await tree({ x: '' }), 'c'.repeat(250))]
      const deep = `${'d'.repeat(100)}/`.repeat(40)
      const inside = (root: string, script: string) =>
        execFileSync('sh', [
          '-c',
          `cd ${root} && mkdir -p ${deep} && cd -P ${deep.slice(0, 2020)} && cd -P ${deep.slice(2020)} && ${script}`,
        ])
      fs.mkdirSync(path)
      try {
        inside(path, 'echo one > f')
        await mesh.did('desk', 'get', await add(path), '-o', copy)
        inside(path, 'echo two > f')
        await mesh.did('desk', 'get', await add(path), '-o', copy, '--update')
        expect(String(inside(copy, 'cat f'))).to.equal('two\n')
      } finally {
        execFileSync('rm', ['-rf', path, copy])
      }
    })
  })

  it('are compared with each other and with a directory, and listed with their sizes', async () => {
    const path = await tree({ 'a/old': 'moves', edited: 'one', gone: 'bye' })
    const first = await add(path)
    fs.renameSync(join(path, 'a/old'), join(path, 'a/new'))
    fs.writeFileSync(join(path, 'edited'), 'three')
    fs.rmSync(join(path, 'gone'))
    fs.mkdirSync(join(path, 'room'))
    const said = 'renamed  a/old -> a/new  (5 B)\nchanged  edited  (3 B -> 5 B)\nremoved  gone  (3 B)\nadded    room/\n'
    expect(await mesh.did('desk', 'diff', first, path)).to.equal(said)
    const second = await add(path)
    expect(await mesh.did('desk', 'diff', first, second)).to.equal(said)
    const listed = rowsOf(await mesh.did('desk', 'ls', '-r', '--json', second)).map(
      ({ name, size }) => `${name} ${size}`,
    )
    expect(listed).to.deep.equal(['a 0', 'a/new 5', 'edited 5', 'room 0'])
  })

  describe('that are got', () => {
    it('fill an empty directory, keep their holes, and are refused by a directory with files', async () => {
      const [path, copy] = [await tree({ image: 'boot' }), place()]
      fs.truncateSync(join(path, 'image'), 8 << 20)
      const cid = await add(path)
      fs.mkdirSync(copy)
      await mesh.did('desk', 'get', cid, '-o', copy)
      assertEqual(path, copy)
      expect(fs.statSync(join(copy, 'image')).blocks).to.be.at.most(fs.statSync(join(path, 'image')).blocks + 64)
      expect((await run('get', cid, '-o', copy)).stderr).to.include('--update')
    })

    it('keep local work and follow no link in an update, and say so', async () => {
      const [path, copy, outside] = [
        await tree({ 'a/1': 'one', edited: 'x', plain: 'x' }),
        place(),
        await tree({ 1: 'one' }),
      ]
      await mesh.did('desk', 'get', await add(path), '-o', copy)
      await writeTree(path, { 'a/1': 'ONE', edited: 'y', plain: 'y' })
      await writeTree(copy, { edited: 'z', mine: 'z' })
      fs.rmSync(join(copy, 'a'), { recursive: true })
      fs.symlinkSync(outside, join(copy, 'a'))
      const { code, stdout } = await run('get', await add(path), '-o', copy, '--update', '--json')
      expect(code).to.equal(4)
      expect(JSON.parse(stdout)).to.deep.include({ changed: 1, kept: ['a', 'edited'], localOnly: ['mine'] })
      const texts = [join(outside, '1'), join(copy, 'edited'), join(copy, 'plain')].map((file) =>
        fs.readFileSync(file, 'utf8'),
      )
      expect(texts).to.deep.equal(['one', 'z', 'y'])
    })

    it('are updated without a record only from a version that the user names', async () => {
      const [path, copy] = [await tree({ a: 'one', b: 'two' }), await tree({ a: 'one', b: 'two' })]
      const first = await add(path)
      await writeTree(path, { a: 'ONE' })
      fs.rmSync(join(path, 'b'))
      const second = await add(path)
      const { code, stderr } = await run('get', second, '-o', copy, '--update')
      expect([code, stderr.includes('with --from')]).to.deep.equal([4, true])
      await mesh.did('desk', 'get', second, '-o', copy, '--update', '--from', first)
      assertEqual(path, copy)
    })

    for (const flags of [[], ['--update']])
      it(`leave nothing behind a kill of ${['get', ...flags].join(' ')} that the next one does not clear away`, async () => {
        const [path, parent] = [await tree({ a: 'one' }), place()]
        const copy = join(parent, 'copy')
        fs.mkdirSync(parent)
        for (let at = 0; at < 8; at++) fs.writeFileSync(join(path, `big${at}`), randomBytes(4 << 20))
        const cid = await add(path)
        const child = startKairos(['--path', mesh.stage.path('desk'), 'get', cid, '-o', copy, ...flags])
        if (flags.length > 0) fs.mkdirSync(copy)
        const watcher = fs.watch(flags.length > 0 ? copy : parent, (_, name) => {
          if (flags.length === 0 || name === 'big1') child.kill('SIGKILL')
        })
        await once(child, 'close').finally(() => watcher.close())
        // The next update goes to another version, so it must know the files that the killed one has written.
        await writeTree(path, { a: 'two', big0: 'small' })
        await mesh.did('desk', 'get', await add(path), '-o', copy, ...flags)
        assertEqual(path, copy)
        expect(fs.readdirSync(parent)).to.deep.equal(['copy'])
      })
  })
})
