import { expect } from 'chai'
import { hash, randomBytes } from 'node:crypto'
import { appendFile, stat, truncate, writeFile } from 'node:fs/promises'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { OWNER } from '../../../../node/base/http/caller.ts'
import { sha256Of } from '../../../../node/files/content/blocks/hashes.ts'
import { readHandedFile } from '../../../../node/files/content/by-path.ts'
import { LeafThread } from '../../../../node/files/content/leaf-thread.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { temporaryDirectory } from '../../../helpers/node-directory.ts'
import { until } from '../../../helpers/until.ts'

describe('a file that is handed over by its path', () => {
  const bytes = randomBytes(2_500_000)
  let directory, handed
  beforeEach(async () => {
    directory = await temporaryDirectory()
    const path = join(directory.path, 'file')
    await writeFile(path, bytes)
    const { dev, ino } = await stat(path, { bigint: true })
    handed = { path, device: String(dev), inode: String(ino) }
  })
  afterEach(() => directory.remove())

  const read = (body = handed, call = {}) =>
    readHandedFile({
      caller: OWNER,
      outgoing: { socket: { destroyed: false } },
      upload: () => [Buffer.from(JSON.stringify(body))],
      ...call,
    })
  const failureOf = (chunks) => Array.fromAsync(chunks).then(expect.fail, ({ code }) => code)

  it('is read whole', async () => {
    expect(Buffer.concat(await Array.fromAsync(read())).equals(bytes)).to.equal(true)
  })

  inFull.it('has the same leaves and hashes where a thread reads it, also if it is cut meanwhile', async () => {
    const large = randomBytes(70 * 2 ** 20 + 5)
    await writeFile(handed.path, large)
    const { mock: reads } = mock.method(LeafThread.prototype, 'read')
    const byThread = async () => (await Promise.all(reads.calls.map(({ result }) => result))).some(Boolean)
    await until(async () => {
      let at = 0
      for await (const leaf of read()) {
        const expected = large.subarray(at, (at += 2 ** 20))
        expect([expected.equals(leaf), hash('sha256', expected, 'buffer').equals(await sha256Of(leaf))]).to.eql([
          true,
          true,
        ])
      }
      expect(at).to.be.above(large.length)
      return availableParallelism() === 1 || byThread()
    })
    reads.restore()
    const chunks = read()
    await chunks.next()
    await truncate(handed.path, 50 * 2 ** 20 + 1)
    expect(await failureOf(chunks)).to.equal('E_BY_PATH_CHANGED')
  })

  it('is refused to a token, over TCP, and to a call within the process', async () => {
    for (const call of [
      { caller: { name: 'owner', right: 'admin' } },
      { outgoing: { socket: { destroyed: false, remoteAddress: '127.0.0.1' } } },
      { outgoing: { socket: { destroyed: true } } },
      { outgoing: undefined },
    ])
      expect(await failureOf(read(handed, call))).to.equal('E_BY_PATH_DENIED')
  })

  it('is refused if the node sees another file or none, or if the body is malformed', async () => {
    expect(await failureOf(read({ ...handed, inode: '1' }))).to.equal('E_BY_PATH_UNSEEN')
    expect(await failureOf(read({ ...handed, path: `${handed.path}.gone` }))).to.equal('E_BY_PATH_UNSEEN')
    for (const path of ['file', `/${'x'.repeat(20_000)}`, undefined])
      expect(await failureOf(read({ ...handed, path }))).to.be.oneOf(['E_PARAMETER', 'E_BY_PATH_UNSEEN'])
  })

  it('is refused if it changes while it is read', async () => {
    const chunks = read()
    await chunks.next()
    await appendFile(handed.path, 'more')
    expect(await failureOf(chunks)).to.equal('E_BY_PATH_CHANGED')
  })
})
