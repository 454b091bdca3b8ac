import assert from 'node:assert/strict'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { until } from '../../../../helpers/until.ts'

describe('a person who changes files in the middle of a sync', () => {
  let versions: MemoryVersions
  let a: Device
  let b: Device

  beforeEach(async () => {
    versions = new MemoryVersions()
    ;[a, b] = [new Device('a', versions), new Device('b', versions)]
    a.write({ one: 'old one', two: 'old two' })
    for (const device of [a, b]) await device.sync()
    a.write({ one: 'new one', two: 'new two' })
    await a.sync()
  })

  /** Lets `b` receive the first file, while the second one hangs until the round is aborted. */
  async function receiveOne(signal: AbortSignal): Promise<{ round: Promise<unknown> }> {
    const { store } = b.merger!.folder.options
    const { read } = store
    store.read = async function* (file, each) {
      if (each === signal && String(versions.blobs.get(file.ref)) === 'new two')
        await new Promise((_, reject) => signal.addEventListener('abort', reject))
      yield* read(file, each)
    }
    const round = b.round(signal).catch(() => undefined)
    await until(() => b.files['one'] === 'new one')
    return { round }
  }

  async function editWithoutConflict(): Promise<void> {
    b.write({ one: 'edited' })
    await b.sync()
    assert.deepEqual(versions.contents(), { one: 'edited', two: 'new two' })
  }

  it('does not get the old content back by moving a file that has just been replaced', async () => {
    b.disk.before = () => void (b.files['one'] === 'new one' && b.disk.move('/f/one', '/f/moved'))
    await b.sync()
    assert.deepEqual(versions.contents(), { moved: 'new one', two: 'new two' })
  })

  it('gets no conflict by editing a file that arrived before a pause', async () => {
    const pause = new AbortController()
    const { round } = await receiveOne(pause.signal)
    pause.abort()
    await round
    await editWithoutConflict()
  })

  it('gets no conflict by editing a file that arrived a while before a kill', async () => {
    const end = new AbortController()
    const { round } = await receiveOne(end.signal)
    const hashAt = (device: Device) => device.merger!.folder.index.base.get('one').hash
    await until(() => hashAt(b) === hashAt(a))
    b.disk.before = () => assert.fail('the device is dead')
    end.abort()
    await round
    b.kill()
    b.disk.before = () => {}
    await editWithoutConflict()
  })

  it('keeps the deletions of a directory that became a conflicting file, although a commit fails', async () => {
    a.write({ 'd/gone': 'gone', 'd/kept': 'kept' })
    for (const device of [a, b]) await device.sync()
    a.write({ 'd/kept': 'edited' })
    await a.sync()
    b.remove('d')
    b.write({ d: 'a file' })
    b.disk.before = (call) => assert.notEqual(call, 'commit')
    await assert.rejects(b.sync())
    b.disk.before = () => {}
    await b.sync()
    assert.deepEqual(Object.values(versions.contents()).sort(), ['/', 'a file', 'edited', 'new one', 'new two'])
  })

  it('commits no half of a move when a file moves during each of two scans', async () => {
    for (const name of ['one', 'two']) {
      a.merger!.scanner.hint()
      a.disk.before = (call, path) => {
        if (call === 'stat' && path === `/f/${name}` && name in a.files) a.disk.move(path, `${path} moved`)
      }
      await a.round()
    }
    await a.sync()
    assert.deepEqual(versions.contents(), { 'one moved': 'new one', 'two moved': 'new two' })
    for (const { root } of versions.history.slice(1)) assert.equal(Object.keys(versions.contents(root)).length, 2)
  })
})
