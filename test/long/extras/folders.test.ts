import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { RealCell } from '../../helpers/cell/cell.ts'
import { fingerprint, joinFolder } from '../../helpers/content/folder-cell.ts'
import { ROOT } from '../../helpers/kairos.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually } from '../../helpers/processes.ts'
import { disturb, Wire } from '../../helpers/network/wire.ts'

const NAMES = ['a', 'b', 'c']

describe('a source tree on three devices', function () {
  this.timeout(600_000)
  const wires = new Map<string, Wire>()
  let cell: RealCell
  let a: string, b: string, c: string

  const rowOf = async (node: string) => (await cell.get<{ folders: { state: string }[] }>(node, 'folders')).folders[0]!
  const conflicts = () => fingerprint(a).filter((line) => line.includes('.conflict-'))
  const textOf = (file: string) => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '')
  const equal = () =>
    eventually('equal folders', async () => {
      if (!(await Promise.all(NAMES.map(rowOf))).every(({ state }) => state === 'in sync')) return false
      try {
        return [b, c].every((other) => isDeepStrictEqual(fingerprint(other), fingerprint(a)))
      } catch {
        // A file was replaced while it was compared.
        return false
      }
    })

  before(async () => {
    cell = await RealCell.open({ apart: true })
    for (const name of NAMES) {
      const port = await freePort()
      wires.set(name, await Wire.open(port))
      const options = { port, announce: wires.get(name)!.port }
      await (name === 'a' ? cell.found(name, options) : cell.join(name, 'a', options))
    }
    await cell.voters(3)
    await cell.acquainted()
    ;[a, b, c] = (await joinFolder(cell, 'source', NAMES)) as [string, string, string]
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(async () => {
    for (const wire of wires.values()) wire.close()
    await cell.close()
  })

  it('arrives whole although its sender and a receiver are killed', async () => {
    fs.cpSync(join(ROOT, 'protocols'), join(a, 'protocols'), { recursive: true })
    const original = fingerprint(a)
    await eventually('the first directory', () => fs.existsSync(join(b, 'protocols')))
    for (const name of ['b', 'a']) await cell.kill(name)
    expect(original).to.include.members(fingerprint(b))
    await Promise.all(['a', 'b'].map((name) => cell.run(name)))
    await equal()
    expect(fingerprint(c)).to.deep.equal(original)
  })

  it('gets no conflict from an editor that saves by renaming', async () => {
    const file = join(b, 'notes.txt')
    fs.writeFileSync(file, 'first')
    for (let save = 0; save < 30; save++) {
      fs.renameSync(file, `${file}~`)
      await rowOf('b')
      fs.writeFileSync(`${file}.new`, `save ${save}`)
      fs.renameSync(`${file}.new`, file)
      fs.rmSync(`${file}~`)
      if (save % 10 === 0) await eventually('the save', () => fs.existsSync(join(c, 'notes.txt')))
    }
    await equal()
    expect([textOf(join(c, 'notes.txt')), conflicts()]).to.deep.equal(['save 29', []])
  })

  it('gets no conflict from git checkout', async () => {
    const directory = join(c, 'repository')
    const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' }
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.org', ...args], {
        cwd: directory,
        env,
        stdio: 'pipe',
      })
    const commit = () => [git('add', '-A'), git('commit', '-m', 'Change')]
    fs.cpSync(join(ROOT, 'consensus/raft'), directory, { recursive: true })
    git('init', '-b', 'one')
    commit()
    git('checkout', '-b', 'two')
    git('mv', 'index.ts', 'moved.ts')
    fs.cpSync(join(ROOT, 'consensus/bft'), join(directory, 'index.ts'), { recursive: true })
    fs.appendFileSync(join(directory, 'driver.ts'), '// two\n')
    commit()
    for (const branch of ['one', 'two', 'one']) {
      git('checkout', branch)
      await equal()
    }
    expect([String(git('status', '--porcelain')), conflicts()]).to.deep.equal(['', []])
  })

  it('keeps the edits of both sides of a partition', async () => {
    disturb(wires, 'c', cell.pid('c'), 'both')
    fs.writeFileSync(join(a, 'notes.txt'), 'from a')
    fs.rmSync(join(a, 'protocols/shared'), { recursive: true })
    await eventually('the edit of a', () => textOf(join(b, 'notes.txt')) === 'from a')
    fs.writeFileSync(join(c, 'notes.txt'), 'from c')
    fs.writeFileSync(join(c, 'protocols/shared/pause.ts'), 'edited')
    await cell.kill('b')
    fs.writeFileSync(join(b, 'offline.txt'), 'from b')
    await cell.run('b')
    disturb(wires, 'c', cell.pid('c'), undefined)
    await equal()
    const notes = fs.readdirSync(a).filter((name) => name.startsWith('notes.'))
    expect(notes.map((name) => textOf(join(a, name)))).to.have.members(['from a', 'from c'])
    expect(['protocols/shared/pause.ts', 'offline.txt'].map((path) => textOf(join(a, path)))).to.deep.equal([
      'edited',
      'from b',
    ])
  })
})
