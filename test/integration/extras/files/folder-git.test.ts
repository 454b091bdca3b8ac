import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import {
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { steadyClock } from '../../../../node/base/host/wall-clock.ts'
import { realDisk } from '../../../../node/extras/files/folders/sync/disk.ts'
import { GitObjects } from '../../../../node/extras/files/folders/sync/git-objects.ts'
import { markFolder, unmarkFolder } from '../../../../node/extras/files/folders/sync/marker.ts'
import { MassChange } from '../../../../node/extras/files/folders/sync/mass-change.ts'
import { Merger } from '../../../../node/extras/files/folders/sync/merger.ts'
import { MemoryVersions } from '../../../helpers/content/folder-devices.ts'

const { signal } = new AbortController()

describe('a Git repository in a folder', function () {
  this.timeout(120_000)
  let home: string
  let merger: Merger | undefined
  beforeEach(() => void mkdirSync(join((home = mkdtempSync(join(tmpdir(), 'kairos-git-'))), 'f')))
  afterEach(() => {
    merger?.scanner.close()
    rmSync(home, { recursive: true })
  })
  const at = (path: string) => join(home, 'f', path)
  const remove = (path: string) => rmSync(at(path), { recursive: true })
  const git = (line: string): string =>
    execFileSync('git', `-c user.name=test -c user.email=test@example.org ${line}`.split(' '), {
      cwd: at(''),
      env: { PATH: process.env['PATH'], HOME: home },
      encoding: 'utf8',
    }).trim()
  function write(path: string, text: string): void {
    mkdirSync(dirname(at(path)), { recursive: true })
    writeFileSync(at(path), text)
  }
  function fill(directory: string, text: string): void {
    for (let n = 0; n < 105; n++) write(`${directory}/${n}`, text)
  }
  function commit(paths: string): string {
    git(`add ${paths}`)
    git('commit -qm change')
    return git('rev-parse HEAD')
  }
  async function sync(): Promise<string> {
    merger!.scanner.hint()
    for (let round = 1; ; round++) {
      const outcome = await merger!.round(signal)
      if (outcome !== 'again' || round === 4) return outcome
    }
  }

  /** Syncs as after `folder resume`, so that no earlier loss counts any more. */
  async function accept(): Promise<void> {
    merger!.acceptsMassChange = true
    assert.equal(await sync(), 'settled')
  }

  /** Syncs a branch that has changed the files in `both`, and added those in `added`. */
  async function start(format = 'sha1'): Promise<void> {
    write('.kairos-folder/id', 'a')
    write('.kairosignore', '.git')
    git(`init -qb main --object-format=${format}`)
    fill('both', 'first')
    commit('both')
    git('checkout -qb other')
    for (const name of ['both', 'added', 'untracked']) fill(name, name)
    commit('both added')
    const store = new MemoryVersions().storeFor('a', () => {})
    const options = { directory: at(''), stateDirectory: home, marker: 'a', device: 'a', store, readOnly: () => false }
    const disk = { ...realDisk, watch: () => () => {} }
    merger = new Merger({ ...options, now: Date.now, clock: steadyClock(Date.now) }, disk, () => {})
    await merger.load()
    assert.equal(await sync(), 'settled')
  }

  it('goes on after checkouts, and waits while Git is at work', async () => {
    await start()
    for (const branch of ['main', 'other']) {
      git(`checkout -q ${branch}`)
      assert.equal(await sync(), 'settled')
    }
    remove('untracked')
    write('.git/index.lock', '')
    assert.equal(await sync(), 'again')
    utimesSync(at('.git/index.lock'), 0, 0)
    assert.equal(await sync(), 'mass change')
  })

  it('goes on after committed files are deleted, and pauses when the repository goes too', async () => {
    await start()
    remove('added')
    assert.equal(await sync(), 'settled')
    remove('.git')
    assert.equal(await sync(), 'mass change')
  })

  it('goes on through a merge that stops at a conflict, is aborted, and is resolved the next time', async () => {
    await start()
    git('checkout -q main')
    write('both/0', 'mine')
    commit('both')
    git('gc -q')
    await accept()
    for (const finish of [() => git('merge --abort'), () => (write('both/0', 'ours'), commit('both'))]) {
      assert.throws(() => git('merge other'), { stdout: /CONFLICT/ })
      assert.equal(await sync(), 'settled')
      await accept()
      finish()
      assert.equal(await sync(), 'settled')
    }
  })

  for (const format of ['sha1', 'sha256'])
    it(`goes on after a stash of changed and untracked files, with ${format} and converted line ends`, async () => {
      await start(format)
      git('config core.autocrlf input')
      git('config core.safecrlf false')
      fill('both', 'changed\r\n')
      await accept()
      git('stash -q -- both')
      assert.equal(await sync(), 'settled')
      git('stash -qu -- untracked')
      assert.equal(await sync(), 'settled')
    })

  it('goes on after a checkout in a clone that shares the objects of another', async () => {
    await start()
    renameSync(at('.git/objects'), join(home, 'objects'))
    write('.git/objects/info/alternates', `# shared\n${join(home, 'objects')}\n`)
    git('checkout -q main')
    assert.equal(await sync(), 'settled')
  })

  it('pauses when changes that were never committed are thrown away', async () => {
    await start()
    fill('both', 'changed')
    await accept()
    git('checkout -q -- both')
    assert.equal(await sync(), 'mass change')
  })

  it('pauses when a forced checkout throws away changes that were never committed', async () => {
    await start()
    fill('both', 'changed')
    await accept()
    const reflog = at('.git/logs/HEAD')
    // The commits were made an hour before the changes.
    const earlier = readFileSync(reflog, 'utf8').replaceAll(/> (\d+) /g, (_, seconds) => `> ${seconds - 3600} `)
    writeFileSync(reflog, earlier)
    git('checkout -qf main')
    assert.equal(await sync(), 'mass change')
  })

  it('lets no old checkout excuse handed files that the repository never had', async () => {
    await start()
    git('checkout -q main')
    const { folder } = merger!
    const file = { kind: 'file', hash: 'never committed', size: 1, executable: false, stamp: '' } as const
    const steps = Array.from({ length: 105 }, (_, n) => ({ do: 'erase', path: `added/${n}` }) as const)
    const judge = (writtenMs: number) =>
      new MassChange().judge(steps, folder, signal, { before: () => file, writtenMs: () => writtenMs, isAway: true })
    assert.deepEqual([await judge(1), await judge(Date.now() + 60_000)], ['ordinary', 'undecided'])
  })

  it('keeps the marker and the trash out of a commit, a stash and a cleaning, and leaves nothing behind', async () => {
    const marker = await markFolder(at(''))
    write('.kairos-folder/trash/1', 'deleted')
    write('file', 'text')
    git('init -q')
    commit('.')
    git('stash -qu')
    git('clean -qfd')
    assert.equal(git('ls-files'), 'file')
    remove('.kairos-folder/trash/1')
    await unmarkFolder(at(''), marker)
    assert.deepEqual(readdirSync(at('')).sort(), ['.git', 'file'])
  })

  const accidents = {
    'untracked files are deleted': () => remove('untracked'),
    'untracked files are overwritten': () => fill('untracked', 'scrambled'),
    'the files and the objects are overwritten': () => {
      fill('both', 'scrambled')
      for (const path of globSync('.git/objects/??/*', { cwd: at('') })) {
        remove(path)
        write(path, 'scrambled')
      }
    },
    'the repository loses its objects': () => remove('.git/objects'),
  }
  for (const [name, happen] of Object.entries(accidents))
    it(`pauses when ${name} right after a checkout`, async () => {
      await start()
      git('checkout -q main')
      happen()
      assert.equal(await sync(), 'mass change')
    })

  for (const format of ['sha1', 'sha256'])
    it(`finds the same files as Git in packs of ${format} with deltas, within a budget`, async () => {
      git(`init -q --object-format=${format}`)
      fill('d', 'first')
      const commits = [1, 2, 3].map((n) => (write(`d/${n}`, 'changed'), commit('d')))
      git(`-c repack.useDeltaBaseOffset=${format === 'sha1'} repack -adfq`)
      const index = readdirSync(at('.git/objects/pack')).find((name) => name.endsWith('.idx'))
      assert.match(git(`verify-pack -v .git/objects/pack/${index}`), /tree( +\d+){4} /)
      const open = (bytes: number) => new GitObjects(realDisk, [at('.git/objects')], { bytes })
      for (const id of commits) assert.equal(await open(1e6).findFile(id, 'd/2'), git(`rev-parse ${id}:d/2`))
      await assert.rejects(open(8000).findFile(commits[0], 'd/2'), /too large/)
    })
})
