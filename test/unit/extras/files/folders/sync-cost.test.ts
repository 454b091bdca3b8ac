import { expect } from 'chai'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'

const FILM = 'film'.repeat(20_000)

describe('the cost of a change to a folder', () => {
  let versions: MemoryVersions
  let a: Device
  let b: Device
  let calls: string[]
  const syncAll = async () => {
    for (const device of [a, b, a]) await device.sync()
  }

  beforeEach(async () => {
    versions = new MemoryVersions()
    ;[a, b] = [new Device('a', versions), new Device('b', versions)]
    a.write({ film: FILM })
    for (const { disk } of [a, b]) disk.now += 5000
    await syncAll()
    calls = []
    for (const { disk } of [a, b]) disk.before = (call) => void (/^(store|fetch)$/.test(call) && calls.push(call))
  })

  it('is no transfer for a copy, on either device', async () => {
    a.write({ 'old/copy': FILM })
    await syncAll()
    expect(b.files).to.include({ film: FILM, 'old/copy': FILM })
    expect(calls).to.deep.equal([])
  })

  it('is a download if the own file has changed unnoticed', async () => {
    a.write({ copy: FILM })
    await a.sync()
    b.disk.before = (call, path) => {
      if (call === 'read' && path === '/f/film' && calls.push(call) === 1) b.write({ film: FILM.toUpperCase() })
    }
    await b.sync()
    expect(b.files).to.include({ film: FILM.toUpperCase(), copy: FILM })
  })
})
