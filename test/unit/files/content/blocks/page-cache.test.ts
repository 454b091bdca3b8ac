import { expect } from 'chai'
import { PageCache } from '../../../../../node/files/content/blocks/page-cache.ts'

const MIB = 2 ** 20
const [EXT4, XFS, TMPFS, EXFAT, NFS] = [0xef53, 0x58465342, 0x01021994, 0x2011bab0, 0x6969]
const onLinux = process.platform === 'linux' ? describe : describe.skip
const failure = (code: string) => Object.assign(new Error(code), { code })

onLinux('the choice of direct I/O', () => {
  let nowMs = 0
  function cacheOn(type: number, callMs = 1) {
    const cache = new PageCache(() => nowMs)
    const work = { bytes: 0, busyMs: 0 }
    cache.open(type, () => ({ ...work }))
    /** @returns how many of the blocks were moved directly */
    const move = async (kind: 'read' | 'write', file: string, count: number, bytes = MIB) => {
      let direct = 0
      for (let at = 0; at < count; at++)
        await cache.access({ kind, names: [file + at], bytes }, async (isDirect) => {
          nowMs += 1
          Object.assign(work, { bytes: work.bytes + bytes, busyMs: work.busyMs + callMs })
          direct += Number(isDirect)
        })
      return direct
    }
    return { cache, move }
  }

  it('is for streams of large blocks', async () => {
    const { move } = cacheOn(EXT4)
    expect(await move('write', 'a', 100)).to.equal(92)
    expect(await move('write', 'small', 100, 200_000)).to.equal(0)
    nowMs += 1000
    expect(await move('write', 'b', 8)).to.equal(0)
  })

  it('leaves repeated reads to the cache, and later if the disk is fast', async () => {
    for (const [callMs, expected] of [
      [5, [92, 0, 0, 0]],
      [1, [92, 92, 92, 0]],
    ] as const) {
      const { move } = cacheOn(XFS, callMs)
      await move('write', 'a', 100)
      for (const direct of expected) expect(await move('read', 'a', 100)).to.equal(direct)
    }
  })

  it('keeps the cache on other file systems', async () => {
    for (const type of [TMPFS, EXFAT, NFS]) expect(await cacheOn(type).move('write', 'a', 100)).to.equal(0)
  })

  it('returns to the cache on a slow disk, and tries again a minute later', async () => {
    const { move } = cacheOn(EXT4, 20)
    expect(await move('write', 'a', 1000)).to.equal(33)
    nowMs += 60_000
    expect(await move('write', 'b', 1000)).to.equal(33)
  })

  it('repeats a refused call with the cache, and asks no more', async () => {
    const { cache, move } = cacheOn(EXT4)
    await move('write', 'a', 8)
    const call = async (isDirect: boolean) => (isDirect ? Promise.reject(failure('EINVAL')) : 'cached')
    expect(await cache.access({ kind: 'write', names: ['b'], bytes: MIB }, call)).to.equal('cached')
    expect(await move('write', 'c', 100)).to.equal(0)
  })
})
