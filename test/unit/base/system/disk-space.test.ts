import { expect } from 'chai'
import { diskUseOf } from '../../../../node/base/system/disk-space.ts'

describe('the space of a disk', () => {
  const disk = { type: 0, bsize: 4096, frsize: 4096, blocks: 1000, bfree: 100, bavail: 50, files: 1e6, ffree: 1e5 }

  it('is counted in fragments, whatever size a write should have', () => {
    const expected = { free: 204_800, used: 3_686_400, total: 4_096_000, lacksInodes: false }
    for (const bsize of [4096, 2 ** 20]) expect(diskUseOf({ ...disk, bsize })).to.deep.equal(expected)
  })

  it('lacks inodes only if the file system has a limit, and has nearly reached it', () => {
    const lacks = (files: number, ffree: number) => diskUseOf({ ...disk, files, ffree }).lacksInodes
    expect([lacks(1e6, 0), lacks(1e6, 200), lacks(400, 3)]).not.to.include(false)
    expect([lacks(0, 0), lacks(1e6, 5000), lacks(400, 200)]).not.to.include(true)
  })
})
