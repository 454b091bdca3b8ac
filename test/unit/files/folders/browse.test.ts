import assert from 'node:assert/strict'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { buffer, text } from 'node:stream/consumers'
import { steadyClock } from '../../../../node/base/host/wall-clock.ts'
import { readTar } from '../../../../node/files/content/tar/read.ts'
import { listFiles, sendFiles, settle } from '../../../../node/files/folders/device/browse.ts'
import { startSync } from '../../../../node/files/folders/sync/loop.ts'
import { markFolder } from '../../../../node/files/folders/sync/marker.ts'
import { MemoryVersions } from '../../../helpers/content/folder-devices.ts'
import { needs } from '../../../helpers/systems.ts'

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
    const sync = await startSync({
      directory,
      stateDirectory: join(root, 'state'),
      marker: await markFolder(directory),
      device: 'desk',
      store: new MemoryVersions().storeFor('desk'),
      readOnly: () => false,
      now: Date.now,
      clock: steadyClock(),
    })
    folder = { record: { name: 'notes', directory }, sync }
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

  it('are not deleted in place of a conflict copy', async () => {
    await assert.rejects(settle(folder, 'a/note.txt', 'original'), /is not a conflict copy/)
  })
})
