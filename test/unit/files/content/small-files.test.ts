import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { appendFile, mkdir, mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { extractTar } from '../../../../node/files/content/extract.ts'
import { localEntries } from '../../../../node/files/content/local-files.ts'
import { openSteadily } from '../../../../node/files/content/steady-read.ts'
import { gatherChunks } from '../../../../node/files/content/tar/gather.ts'
import { writeTar } from '../../../../node/files/content/tar/write.ts'
import { shareEventLoop, SMALL_FILE_BYTES } from '../../../../node/files/content/turns.ts'

describe('small files', () => {
  let path: string
  beforeEach(async () => (path = await mkdtemp(join(tmpdir(), 'kairos-small-'))))
  afterEach(() => rm(path, { recursive: true }))

  it('are read as they were when they were opened, and a large one fails if it is cut meanwhile', async () => {
    const [file, notes] = [join(path, 'log'), [] as string[]]
    async function readAfter(size: number, change: () => Promise<void>): Promise<number> {
      await writeFile(file, Buffer.alloc(size, 1))
      const { content, close } = openSteadily(file, { path: file, follows: false, warn: (text) => notes.push(text) })!
      await change()
      return Buffer.concat(await Array.fromAsync(content).finally(close)).length
    }
    const large = SMALL_FILE_BYTES + 1
    for (const size of [8, large]) {
      assert.equal(await readAfter(size, () => rm(file)), size)
      assert.equal(await readAfter(size, () => appendFile(file, ' more')), size)
    }
    assert.match(notes.join(), /it grew/)
    assert.equal(await readAfter(8, () => truncate(file, 3)), 8)
    await assert.rejects(
      readAfter(large, () => truncate(file, 3)),
      { code: 'E_FILE_CHANGED' },
    )
  })

  it('come out of an archive whole, on both sides of their limit', async () => {
    const files = [0, 1, 512, SMALL_FILE_BYTES, SMALL_FILE_BYTES + 1].map((size) => randomBytes(size))
    await mkdir(join(path, 'in'))
    for (const bytes of files) await writeFile(join(path, 'in', String(bytes.length)), bytes)
    const archive = writeTar(localEntries([join(path, 'in')], { recursive: true } as never))
    await extractTar(archive, join(path, 'out'), { mayBlock: true })
    for (const bytes of files) assert.ok(bytes.equals(await readFile(join(path, 'out', String(bytes.length)))))
  })

  it('let the event loop run after one slow call', async () => {
    const yieldTurn = shareEventLoop()
    let hasRun = false
    setImmediate(() => (hasRun = true))
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 25)
    await yieldTurn()
    assert.ok(hasRun)
  })
})

describe('gathered chunks', () => {
  it('are passed on while the source stalls, and before its failure', async () => {
    const resumed = Promise.withResolvers<void>()
    async function* source() {
      yield* [Buffer.from('a'), Buffer.from('b')]
      await resumed.promise
      yield Buffer.from('c')
      throw new Error('broken')
    }
    const chunks = gatherChunks(source())
    assert.equal(String((await chunks.next()).value), 'ab')
    resumed.resolve()
    assert.equal(String((await chunks.next()).value), 'c')
    await assert.rejects(chunks.next(), /broken/)
  })

  it('are not read ahead of a slow reader, whose leaving closes the source', async () => {
    let [made, isClosed] = [0, false]
    async function* endless() {
      try {
        for (;;) yield new Uint8Array(1000).fill((made += 1000))
      } finally {
        isClosed = true
      }
    }
    const chunks = gatherChunks(endless())
    const { value } = await chunks.next()
    await new Promise(setImmediate)
    await chunks.return(undefined)
    assert.deepEqual([made, isClosed], [value.length, true])
  })
})
