import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { steadyClock } from '../../../node/base/host/wall-clock.ts'
import { realDisk } from '../../../node/files/folders/sync/disk.ts'
import { GitObjects } from '../../../node/files/folders/sync/git-objects.ts'
import { Merger } from '../../../node/files/folders/sync/merger.ts'
import { MemoryVersions } from '../../helpers/content/folder-devices.ts'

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

  /** Syncs a branch that has changed the files in `both`, and added those in `added`. */
  async function start(): Promise<void> {
    write('.kairos-folder/id', 'a')
    write('.kairosignore', '.git')
    git('init -qb main')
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

  it('goes on after checkouts, and pauses when the files that came back are deleted', async () => {
    await start()
    for (const branch of ['main', 'other']) {
      git(`checkout -q ${branch}`)
      assert.equal(await sync(), 'settled')
    }
    remove('added')
    write('.git/index.lock', '')
    assert.equal(await sync(), 'again')
    utimesSync(at('.git/index.lock'), 0, 0)
    assert.equal(await sync(), 'mass change')
    remove('.git/index.lock')
    commit('added')
    assert.equal(await sync(), 'mass change')
  })

  const accidents = {
    'untracked files are deleted': () => remove('untracked'),
    'its files are overwritten': () => {
      // File times advance in ticks.
      do write('both/0', 'scrambled')
      while (statSync(at('both/0')).ctimeMs <= statSync(at('.git/logs/HEAD')).mtimeMs + 1)
      fill('both', 'scrambled')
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
      const open = (bytes: number) => new GitObjects(realDisk, at('.git/objects'), { bytes })
      for (const id of commits) assert.equal(await open(1e6).findFile(id, 'd/2'), git(`rev-parse ${id}:d/2`))
      await assert.rejects(open(8000).findFile(commits[0], 'd/2'), /too large/)
    })
})
