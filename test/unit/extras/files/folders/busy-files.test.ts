import { expect } from 'chai'
import { BusyFiles } from '../../../../../node/extras/files/folders/sync/busy-files.ts'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'

const { signal } = new AbortController()

describe('a database that keeps changing', () => {
  it('is sent together with the removal of its journal, so that the newest version lacks no transaction', async () => {
    const versions = new MemoryVersions()
    const device = new Device('a', versions)
    const busy = new BusyFiles(() => device.disk.now)
    const round = async () => {
      device.disk.now += 1000
      busy.begin()
      while ((await device.merger!.round(signal, busy)) === 'again') continue
    }
    device.write({ 'notes.db': '', 'notes.db-wal': 'a row' })
    await device.sync()
    for (let count = 0; count < 12; count++) await (device.write({ 'notes.db': `page ${count}` }), round())
    expect([...busy.delayed.keys()]).to.eql(['notes.db'])
    device.write({ 'notes.db': 'with a row' })
    await device.disk.unlink('/f/notes.db-wal')
    await round()
    expect(versions.contents()).to.eql({ 'notes.db': 'with a row' })
  })
})
