import { expect } from 'chai'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'

describe('folder sync after the home cell was restored', () => {
  let versions: MemoryVersions
  let [desk, laptop]: Device[] = []
  let backup: number
  let now: number
  const syncAll = async (...devices: Device[]) => {
    for (const device of [...devices, ...devices]) await device.sync()
  }
  const write = (device: Device, files: Record<string, string>) => {
    now += 10_000
    for (const one of [desk, laptop]) one.disk.now = now
    device.write(files)
  }
  const edit = async (device: Device, files: Record<string, string>) => {
    write(device, files)
    await syncAll(device, desk, laptop)
  }
  /** The desk loses its index, as it does in an empty directory. */
  const restore = () => {
    versions.history.length = backup
    versions.restoredAt = now
    desk.kill()
    desk.disk.put('/state/index', undefined)
  }
  const expectEverywhere = (files: Record<string, string>) => {
    for (const device of [desk, laptop]) expect(device.files).to.deep.equal(files)
  }

  beforeEach(async () => {
    versions = new MemoryVersions()
    ;[desk, laptop] = [new Device('desk', versions), new Device('laptop', versions)]
    now = desk.disk.now
    await edit(desk, { f: 'first' })
    await edit(desk, { f: 'saved' })
    backup = versions.history.length
  })

  for (const isDeskFirst of [true, false]) {
    const order = () => (isDeskFirst ? [desk, laptop] : [laptop, desk])
    const who = isDeskFirst ? 'the restored device' : 'another device'

    it(`sends the newer files again without a conflict, when ${who} begins`, async () => {
      await edit(laptop, { f: 'new', g: 'added' })
      restore()
      await syncAll(...order())
      expectEverywhere({ f: 'new', g: 'added' })
    })

    it(`gives the name to no old file that was copied back with a new time, when ${who} begins`, async () => {
      await edit(laptop, { f: 'new' })
      restore()
      write(desk, { f: 'first' })
      await syncAll(...order())
      for (const device of [desk, laptop]) expect(device.files.f).to.equal('new')
    })

    for (const index of ['lost', 'kept'])
      it(`gives such a file no name when the history is gone and the index is ${index}, and ${who} begins`, async () => {
        await edit(desk, { g: 'first' })
        await edit(desk, { g: 'saved' })
        backup = versions.history.length
        await edit(laptop, { f: 'new' })
        if (index === 'lost') restore()
        else [versions.history.length, versions.restoredAt, versions.restoredOn] = [backup, now, 'desk']
        versions.history.splice(0, backup - 1)
        write(desk, { f: 'first', g: 'first' })
        await syncAll(...order())
        for (const device of [desk, laptop]) expect(device.files).to.include({ f: 'new', g: 'saved' })
      })

    it(`lets a device that kept its directory send an unsent edit without the history, when ${who} begins`, async () => {
      await edit(laptop, { f: 'new' })
      write(laptop, { f: 'newest' })
      restore()
      versions.history.splice(0, backup - 1)
      await syncAll(...order())
      for (const device of [desk, laptop]) expect(device.files.f).to.equal('newest')
    })

    it(`gives the name to the later of two lost edits, when ${who} begins`, async () => {
      await edit(desk, { f: 'newer', g: 'newer' })
      write(laptop, { f: 'newest', g: 'newest' })
      await laptop.sync()
      restore()
      await syncAll(...order())
      for (const device of [desk, laptop]) expect(device.files).to.include({ f: 'newest', g: 'newest' })
    })
  }

  it('keeps a lost edit that has an earlier time, or that went back to an earlier content', async () => {
    await edit(desk, { g: 'saved' })
    backup = versions.history.length
    laptop.disk.now = 1
    laptop.write({ g: 'dated back' })
    await edit(laptop, { f: 'first' })
    restore()
    await syncAll(laptop, desk)
    expectEverywhere({ f: 'first', g: 'dated back' })
  })

  it('makes no conflict of an unsent edit whose base another device has brought back', async () => {
    await edit(laptop, { f: 'new' })
    restore()
    write(laptop, { f: 'newest' })
    await syncAll(desk)
    await syncAll(laptop, desk)
    expectEverywhere({ f: 'newest' })
  })

  it('keeps both sides of an edit that was made after the restore', async () => {
    await edit(laptop, { f: 'new' })
    restore()
    write(desk, { f: 'after the restore' })
    await syncAll(desk, laptop)
    expect(laptop.files.f).to.equal('after the restore')
    expect(Object.values(laptop.files)).to.have.members(['after the restore', 'new'])
  })

  it('does not send the old file of a device that saw later versions without receiving them', async () => {
    write(desk, { f: 'unreceived' })
    await desk.sync()
    backup = versions.history.length
    write(desk, { g: 'lost' })
    await desk.sync()
    laptop.disk.before = (call) => {
      if (call === 'fetch') throw new Error('the home cell is away')
    }
    await laptop.sync()
    laptop.disk.before = () => {}
    restore()
    await syncAll(laptop, desk)
    expectEverywhere({ f: 'unreceived', g: 'lost' })
  })

  it('notices a rollback whose counters have risen again while it was away', async () => {
    await edit(desk, { f: 'new', g: 'added' })
    versions.history.length = backup
    for (const path of ['x', 'y']) versions.commit('desk', [{ path, entry: { kind: 'directory' } }])
    laptop.kill()
    await laptop.sync()
    expect(laptop.files).to.deep.equal({ f: 'new', g: 'added', x: '/', y: '/' })
  })
})
