import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { chmodSync, writeFileSync } from 'node:fs'
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { OWNER } from '../../../../node/base/http/caller.ts'
import { extractTar } from '../../../../node/files/content/extract.ts'
import { placeLargeFiles } from '../../../../node/files/content/placed-files.ts'
import { writeTar } from '../../../../node/files/content/tar/write.ts'
import { temporaryDirectory } from '../../../helpers/node-directory.ts'

const MIB = 2 ** 20
const ON_SOCKET = { caller: OWNER, outgoing: { socket: { destroyed: false } } }

describe('large files that the node places for `get`', () => {
  const large = Buffer.concat([randomBytes(3 * MIB + 7), Buffer.alloc(2 * MIB)])
  let directory, target, sentBytes, placedBytes, sizes
  beforeEach(async () => {
    directory = await temporaryDirectory()
    ;[target, sentBytes, placedBytes, sizes] = [join(directory.path, 'out'), 0, 0, {}]
  })
  afterEach(() => directory.remove())

  async function* chunksOf(bytes) {
    for (let at = 0; at < bytes.length; at += 700_000) yield bytes.subarray(at, at + 700_000)
  }
  const file = (path, bytes, more = {}) => ({
    path,
    type: 'file',
    size: bytes.length,
    content: chunksOf(bytes),
    ...more,
  })
  const tree = () => [
    { path: 'top', type: 'directory', size: 0 },
    file('top/a', large),
    file('top/small', Buffer.from('hello')),
    file('top/b', large.subarray(MIB + 7), { mode: 0o640, mtime: '1000' }),
  ]
  function get(entries, { call = ON_SOCKET, change = (offer) => offer, place = target } = {}) {
    async function* archive(offer) {
      for await (const chunk of writeTar(placeLargeFiles(entries, change(offer), call))) {
        sentBytes += chunk.length
        yield chunk
      }
    }
    const onEntry = (below, { size }) => (sizes[below] = size)
    return extractTar(archive, place, { isPrivate: true, onEntry, onPlaced: (bytes) => (placedBytes += bytes) })
  }
  async function expectTree() {
    expect((await readFile(join(target, 'a'))).equals(large)).to.equal(true)
    expect((await readFile(join(target, 'b'))).equals(large.subarray(MIB + 7))).to.equal(true)
    expect(await readFile(join(target, 'small'), 'utf8')).to.equal('hello')
    const [a, b] = await Promise.all(['a', 'b'].map((name) => stat(join(target, name))))
    expect([a.mode & 0o777, b.mode & 0o777, b.mtimeMs]).to.eql([0o600, 0o640, 1_000_000])
    expect(sizes).to.include({ a: large.length, b: 4 * MIB, small: 5 })
    expect(await readdir(directory.path)).to.eql(['out'])
  }

  it('are the same files, and do not travel in the archive', async () => {
    await get(tree())
    await expectTree()
    expect(sentBytes).to.be.below(20_000)
    expect(placedBytes).to.be.within(9 * MIB, 11 * MIB)
  })

  const refusals = {
    'a caller that is not on the socket': {
      call: { caller: OWNER, outgoing: { socket: { destroyed: false, remoteAddress: '127.0.0.1' } } },
    },
    'a token': { call: { ...ON_SOCKET, caller: { kind: 'token' } } },
    'another directory under that path': { change: (offer) => ({ ...offer, intoId: '1:1' }) },
    'a path that the node does not see': { change: (offer) => ({ ...offer, into: `${offer.into}-unseen` }) },
    'a directory to which the node cannot write': {
      change: (offer) => (writeFileSync(join(offer.into, 'probe'), ''), offer),
    },
    'a directory that others can enter': { change: (offer) => (chmodSync(offer.into, 0o755), offer) },
  }
  for (const [name, options] of Object.entries(refusals))
    it(`travel in the archive for ${name}`, async () => {
      await get(tree(), options)
      await expectTree()
      expect(placedBytes).to.equal(0)
    })

  it('replace no file, and leave nothing behind after a failure', async () => {
    const change = (offer) => (writeFileSync(join(offer.into, '0'), 'mine'), offer)
    expect(await get([file('a', large)], { change }).catch((error) => error)).to.include({ code: 'E_IO' })
    const short = file('a', large, { size: large.length + 1 })
    expect(await get([short]).catch((error) => error)).to.include({ code: 'E_TAR' })
    expect(await get([...tree(), file('top/small', large)]).catch((error) => error)).to.include({ code: 'EEXIST' })
    expect(await readdir(directory.path)).to.eql([])
    sentBytes = 0
    await get([file('a', large)])
    expect((await readFile(target)).equals(large) && sentBytes < 20_000).to.equal(true)
  })

  it('are placed for one call at a time', async () => {
    const [begun, released] = [Promise.withResolvers(), Promise.withResolvers()]
    async function* slowly() {
      begun.resolve()
      await released.promise
      yield large
    }
    const first = get([file('a', large, { content: slowly() })], { place: join(directory.path, 'first') })
    await begun.promise
    await get([file('a', large)])
    expect(sentBytes).to.be.above(large.length)
    released.resolve()
    await first
    expect(placedBytes).to.be.above(0)
  })
})
