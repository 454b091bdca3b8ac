import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { besideQuota } from '../../../../node/files/content/space.ts'

describe('the stores beside the quota', () => {
  let root: string
  before(async () => (root = await mkdtemp(join(tmpdir(), 'kairos-space-'))))
  after(() => rm(root, { recursive: true }))

  it('are measured at most once a second', async () => {
    let time = 0
    const measure = besideQuota({ data: join(root, 'db'), memory: join(root, 'memory') }, () => time)
    await mkdir(join(root, 'mesh', 'chain'), { recursive: true })
    await writeFile(join(root, 'mesh', 'chain', 'one'), 'abc')
    expect(await measure()).to.deep.equal({ chainBytes: 3, cellBytes: 0, journalBytes: 0, databaseBytes: 0 })
    await writeFile(join(root, 'mesh', 'two'), 'de')
    time = 999
    expect(await measure()).to.include({ chainBytes: 3 })
    time = 1000
    expect(await measure()).to.include({ chainBytes: 5 })
  })
})
