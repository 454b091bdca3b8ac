import assert from 'node:assert/strict'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { buffer, text } from 'node:stream/consumers'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'
import { readTar } from '../../../../../node/files/content/tar/read.ts'
import { addFile } from '../../../../../node/extras/files/folders/device/add-file.ts'
import { listFiles, removeFile, sendFiles, settle } from '../../../../../node/extras/files/folders/device/browse.ts'
import { startSync } from '../../../../../node/extras/files/folders/sync/loop.ts'
import { markFolder } from '../../../../../node/extras/files/folders/sync/marker.ts'
import { MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { needs } from '../../../../helpers/systems.ts'

const COPY = 'a/note.conflict-laptop-1a2b3c4d.txt'

describe('the files of a folder on a device', function () {
  this.timeout(120_000)
  let root: string
  let folder
  const at = (path: string) => join(root, 'files', path)
  const namesIn = (path: string) => fs.readdirSync(at(path)).sort()
  const write = (files: Record<string, string>) => {
    for (const [path, content] of Object.entries(files)) {
      fs.mkdirSync(dirname(at(path)), { recursive: true })
      fs.writeFileSync(at(path), content)
    }
  }
  const send = (path: string, range?: string) =>
    sendFiles(folder, { params: { path }, header: (name) => (name === 'range' ? range : undefined) } as never)

  beforeEach(async () => {
    root = fs.mkdtempSync(join(tmpdir(), 'k-browse-'))
    write({ 'a/note.txt': 'original', [COPY]: 'copy', empty: '', '.kairosignore': 'secret\n', secret: 'ignored' })
    const directory = at('')
    const marker = await markFolder(directory)
    const sync = await startSync({
      directory,
      stateDirectory: join(root, 'state'),
      marker,
      device: 'desk',
      store: new MemoryVersions().storeFor('desk'),
      readOnly: () => false,
      now: Date.now,
      clock: steadyClock(),
    })
    folder = { record: { name: 'notes', directory, marker }, sync }
    await sync.syncNow()
  })
  afterEach(async () => {
    await folder.sync.stop()
    fs.rmSync(root, { recursive: true })
  })

  it('are listed with their sizes, without those that are not synced', async () => {
    const { entries } = await listFiles(folder, '')
    const seen = entries.map(({ name, type, size }) => `${name} ${type} ${size}`)
    assert.deepEqual(seen, ['.kairosignore file 7', 'a directory 12', 'empty file 0'])
  })

  it('are sent whole, in part, or as an archive', async () => {
    assert.equal(await text((await send('a/note.txt', 'bytes=1-3')).body), 'rig')
    assert.equal(await text((await send('empty')).body), '')
    const found: string[] = []
    for await (const { path, content } of readTar((await send('a')).body))
      if (content !== undefined) found.push(`${path} ${await buffer(content)}`)
    assert.deepEqual(found.sort(), [`${COPY} copy`, 'a/note.txt original'])
  })

  it('do not include what lies outside, is ignored, or has become a link since the scan', async function () {
    needs(this, 'POSIX')
    await folder.sync.stop()
    fs.renameSync(at('a'), join(root, 'moved'))
    fs.symlinkSync(join(root, 'moved'), at('a'))
    for (const path of ['../moved/note.txt', 'secret', '.kairos-folder/id', 'a/note.txt', '/empty/..'])
      await assert.rejects(send(path), { code: 'E_FOLDER_UNKNOWN' }, path)
    await assert.rejects(settle(folder, COPY, 'original'), { code: 'E_FOLDER_UNKNOWN' })
  })

  for (const keep of ['original', 'copy'] as const)
    it(`settle a conflict by keeping the ${keep}`, async () => {
      await settle(folder, COPY, keep)
      assert.deepEqual([namesIn('a'), fs.readFileSync(at('a/note.txt'), 'utf8')], [['note.txt'], keep])
    })

  it('settle a conflict by keeping both, without replacing a third file', async () => {
    write({ 'a/note (laptop).txt': 'third' })
    assert.equal(await settle(folder, COPY, 'both'), 'a/note (laptop 2).txt')
    assert.deepEqual(namesIn('a'), ['note (laptop 2).txt', 'note (laptop).txt', 'note.txt'])
  })

  it('settle no conflict by moving a file that a program has open for writing', async function () {
    needs(this, 'Linux')
    for (const [open, keep] of [
      [COPY, 'original'],
      [COPY, 'copy'],
      ['a/note.txt', 'copy'],
    ] as const) {
      const descriptor = fs.openSync(at(open), 'a')
      await assert.rejects(settle(folder, COPY, keep), /open for writing/).finally(() => fs.closeSync(descriptor))
    }
    assert.deepEqual([namesIn('a').length, fs.readFileSync(at('a/note.txt'), 'utf8')], [2, 'original'])
  })

  it('are neither settled nor deleted if they have changed since they were shown', async () => {
    const stamps = () => Promise.all([COPY, 'a/note.txt'].map(async (path) => (await listFiles(folder, path)).stamp!))
    const seen = await stamps()
    write({ 'a/note.txt': 'an edit that was never shown' })
    await assert.rejects(settle(folder, COPY, 'copy', seen), { code: 'E_FOLDER_CHANGED' })
    await assert.rejects(removeFile(folder, 'a/note.txt', [seen[1]!]), { code: 'E_FOLDER_CHANGED' })
    const again = await stamps()
    await removeFile(folder, 'a/note.txt', [again[1]!])
    await assert.rejects(settle(folder, COPY, 'original', again), { code: 'E_FOLDER_CHANGED' })
    assert.equal(await settle(folder, COPY, 'copy', [again[0]!]), 'a/note.txt')
  })

  it('are deleted with their directory, unless that holds a file which is not synced', async () => {
    write({ 'a/deep/leaf': 'leaf', 'a/deep/secret': 'in no version' })
    await folder.sync.syncNow()
    await assert.rejects(removeFile(folder, 'a'), /holds "a\/deep\/secret", which is not synced/)
    assert.deepEqual([namesIn('a').length, namesIn('a/deep')], [3, ['leaf', 'secret']])
    fs.rmSync(at('a/deep/secret'))
    await removeFile(folder, 'a')
    assert.ok(!fs.existsSync(at('a')))
    const trashed = await Promise.all(folder.sync.trash.files.map((file) => folder.sync.trash.pathOf(file)))
    assert.deepEqual(trashed.sort(), [COPY, 'a/deep/leaf', 'a/note.txt'].sort())
  })

  it('are known to be ignored before they are written', () => {
    const paths = ['secret', 'a/secret/leaf', 'secret/', 'a/note.txt', 'b/']
    assert.deepEqual(
      paths.filter((path) => folder.sync.ignores(path)),
      paths.slice(0, 3),
    )
  })

  const add = (path: string, content = 'new') => addFile(folder.record, path, () => [Buffer.from(content)])

  it('are added without replacing one, and once if an upload is repeated', async () => {
    const paths = [await add('a/note.txt'), await add('a/note.txt'), await add('b/c/note.txt'), await add('b/d/')]
    assert.deepEqual(paths, ['a/note (2).txt', 'a/note (2).txt', 'b/c/note.txt', 'b/d/'])
    assert.deepEqual([fs.readFileSync(at('a/note.txt'), 'utf8'), namesIn('b')], ['original', ['c', 'd']])
  })

  it('are not added outside the folder, in part, or while its disk is missing', async function () {
    needs(this, 'POSIX')
    await folder.sync.stop()
    fs.symlinkSync(root, at('out'))
    const own = namesIn('.kairos-folder')
    for (const path of ['../x', '/x', 'a//x', 'a/..', 'out/x', 'empty/x', '.kairos-folder/x'])
      await assert.rejects(add(path), { code: 'E_FOLDER_PATH' }, path)
    function* cut() {
      yield Buffer.from('half')
      throw new Error('the connection was lost')
    }
    await assert.rejects(addFile(folder.record, 'x', cut), /connection was lost/)
    assert.deepEqual(namesIn('.kairos-folder'), own)
    fs.rmSync(at('.kairos-folder/id'))
    await assert.rejects(add('x'), /marker/)
    assert.ok(!fs.existsSync(at('x')) && !fs.existsSync(join(root, 'x')))
  })

  it('are not deleted in place of a conflict copy', async () => {
    await assert.rejects(settle(folder, 'a/note.txt', 'original'), /is not a conflict copy/)
  })
})
