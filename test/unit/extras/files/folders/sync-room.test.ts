import { expect } from 'chai'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const MIB = 1_048_576
const FILM = 'f'.repeat(2 * MIB)

describe('a file that does not fit', () => {
  let versions: MemoryVersions
  let a: Device
  let filmReads: number
  let refuse: (call: string) => boolean
  const stored = () => Object.keys(versions.contents()).sort()
  const skipped = () => Object.fromEntries(a.merger!.skipped.map(({ path, reason }) => [path, reason]))

  beforeEach(async () => {
    versions = new MemoryVersions()
    a = new Device('a', versions)
    a.write({ old: 'old', 'old film': 'o'.repeat(3 * MIB) })
    await a.sync()
    ;[filmReads, refuse] = [0, () => false]
    a.write({ film: FILM, note: 'note' })
    a.remove('old')
    a.disk.now += 5000
    a.disk.before = (call, path) => {
      if (call === 'read' && path === '/f/film') filmReads++
      if (refuse(call)) throw new CodedError('E_QUOTA', 'the block store is full')
    }
  })

  it('is read only by the scan, holds up no other change, and is sent once there is room', async () => {
    versions.freeBytes = MIB
    for (let round = 0; round < 4; round++) await a.sync()
    expect([stored(), filmReads]).to.deep.equal([['note', 'old film'], 1])
    expect(skipped()['film']).to.match(/the store of desk has .* left; raise content.quota_bytes/)
    versions.freeBytes = 3 * MIB
    expect(await a.sync()).to.equal('settled')
    expect(stored()).to.include('film')
  })

  it('holds up the deletion of a file that it may have been', async () => {
    versions.freeBytes = MIB
    a.write({ film: 'f'.repeat(6 * MIB) })
    a.remove('old film')
    await a.sync()
    expect(stored()).to.deep.equal(['note', 'old film'])
    expect(skipped()['old film']).to.match(/may have moved to film/)
  })

  inFull.it('leaves a commit that the home cell refuses, and is tried again only after an hour', async () => {
    refuse = (call) => call === 'commit' && filmReads === 2 && !stored().includes('note') && !(refuse = () => false)()
    for (let round = 0; round < 4; round++) await a.sync()
    expect([stored(), filmReads]).to.deep.equal([['note', 'old film'], 2])
    a.disk.now += 3_601_000
    await a.sync()
    expect(stored()).to.include('film')
  })

  it('is tried twice if the own store refuses it unexpectedly, and again when a person resumes', async () => {
    a.remove('note')
    a.write({ old: 'old' })
    let tries = 0
    refuse = (call) => call === 'store' && ++tries > 0
    for (let round = 0; round < 5; round++) await a.sync()
    expect(tries).to.equal(2)
    refuse = () => false
    a.merger!.acceptDeletions()
    await a.sync()
    expect(stored()).to.include('film')
  })
})
