import assert from 'node:assert/strict'
import { hash, randomBytes } from 'node:crypto'
import { mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { readerOf, refOf } from '../../../../../node/extras/files/folders/device/blocks.ts'
import { FileFiller } from '../../../../../node/extras/files/folders/format/file-filler.ts'
import { identityOf, readPieces, writePieces } from '../../../../../node/extras/files/folders/format/index.ts'
import {
  Changed,
  contentOf,
  counted,
  hashOf,
  readUnchanged,
  verified,
} from '../../../../../node/extras/files/folders/sync/content.ts'
import { realDisk, reasonOf, type Disk } from '../../../../../node/extras/files/folders/sync/disk.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const plain = randomBytes(6_000_001)
const expected = { size: plain.length, hash: hash('sha256', plain) }
const keyring = { name: 'test', identities: [identityOf(Buffer.alloc(32, 7))] }
const { signal } = new AbortController()

describe('a large file in the cipher thread', function () {
  this.timeout(60_000)
  const blocks = new Map<string, Uint8Array>()
  const put = async (cid, bytes) => void blocks.set(String(cid), Buffer.from(bytes))
  const get = async (cid) => blocks.get(String(cid))!
  const reader = readerOf(
    () => get,
    () => keyring,
  )
  /** The main thread cannot read this disk. */
  const disk: Disk = { ...realDisk, read: () => assert.fail('the main thread has read the file') }
  let directory: string
  let path: string

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'kairos-large-'))
    await writeFile((path = join(directory, 'file')), plain)
  })
  afterEach(() => rm(directory, { recursive: true }))

  const content = async (from = disk) => readUnchanged(from, path, (await from.stat(path))!)
  const store = async (from = disk, onBytes: (bytes: number) => void = () => {}) =>
    writePieces(put, keyring, counted(verified(await content(from), expected), onBytes), [], plain.length)
  const create = (name: string, file: object) =>
    disk.create(join(directory, name), contentOf({ disk, reader }, { ...expected, ...file }, signal), { mode: 0o600 })

  inFull.it('gets the same pieces as in the main thread, and each way reads those of the other', async () => {
    let bytes = 0
    assert.equal(await hashOf(await content()), expected.hash)
    const [streamed, passed] = [
      await store(disk, (more) => (bytes += more)),
      await store({ ...realDisk, open: undefined }),
    ]
    assert.equal(bytes, plain.length)
    assert.deepEqual(
      streamed.map((piece) => [piece.hash, piece.size]),
      passed.map((piece) => [piece.hash, piece.size]),
    )
    assert.ok(Buffer.concat(await Array.fromAsync(readPieces(get, keyring, streamed))).equals(plain))
    await create('copy', { ref: refOf(passed) })
    assert.ok((await readFile(join(directory, 'copy'))).equals(plain))
  })

  inFull.it('is not stored if one byte has changed since it was hashed, whatever its time says', async () => {
    await hashOf(await content())
    await writeFile(path, Buffer.concat([Buffer.of(~plain[0]!), plain.subarray(1)]))
    // The first attempt compares the checksum, and the second the hash.
    for (const _ of [1, 2]) await assert.rejects(store(), /does not match its hash/)
  })

  it('counts as changed if it grows while it is read', async () => {
    const before = await content()
    await writeFile(path, 'more', { flag: 'a' })
    await assert.rejects(hashOf(before), Changed)
  })

  inFull.it('is not written with another hash, beyond its size, or from altered blocks', async () => {
    const ref = refOf(await store())
    await assert.rejects(create('hash', { ref, hash: '0'.repeat(64) }), /does not match its hash/)
    await assert.rejects(create('size', { ref, size: 2_000_000 }), /does not match its hash/)
    assert.ok((await disk.stat(join(directory, 'size')))!.size <= 2_000_000)
    for (const bytes of blocks.values()) if (bytes.length > 500_000) bytes[400_000]! ^= 1
    await assert.rejects(create('altered', { ref }), { code: 'E_FOLDER_INVALID' })
  })

  it('is written whole when it bypasses the page cache, whatever the lengths of its chunks', async () => {
    const handle = await open(join(directory, 'direct'), 'wx')
    const filler = new FileFiller(handle.fd, 2 ** 30)
    const cuts = [0, 1, 65_537, 2 ** 21, 2 ** 22 + 5, plain.length]
    for (const [index, end] of cuts.entries()) await filler.append(plain.subarray(cuts[index - 1], end))
    await filler.end()
    await handle.close()
    assert.ok((await readFile(join(directory, 'direct'))).equals(plain))
  })

  it('keeps its pieces in order while earlier ones wait for the disk', async () => {
    const long = Buffer.concat([plain, plain, plain])
    const pieces = await writePieces(put, keyring, Readable.from([long]), [], long.length)
    await create('long', { ref: refOf(pieces), size: long.length, hash: hash('sha256', long) })
    assert.ok((await readFile(join(directory, 'long'))).equals(long))
  })

  inFull.it('keeps the code of an error of the disk', async () => {
    const [file, readOnly] = [{ ...expected, ref: refOf(await store()) }, await open(path, 'r')]
    const writing = reader.readInto(file, signal, { fd: readOnly.fd, size: file.size, onBytes: () => {} })
    assert.match(
      await writing.then(String, reasonOf).finally(() => readOnly.close()),
      /^(the disk reported EBADF|permission)/,
    )
  })
})
