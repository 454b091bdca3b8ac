import { expect } from 'chai'
import { Device, MemoryVersions } from '../../../../helpers/content/folder-devices.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { newSeeds, rounds } from '../../../../helpers/seeds.ts'
import { Dice } from '../../../../simulation/dice.ts'

const FILES = { 'p/old/1': 'one', 'p/new/2': 'two', 'p/note.txt': 'note', top: 'top' }
const filesOf = ({ files }: Device) => Object.fromEntries(Object.entries(files).filter(([, text]) => text !== '/'))
const skippedBy = ({ merger }: Device) => merger.skipped.map(({ path }) => path)
const select = (device: Device, ...only: string[]) => device.merger.select(only, async () => void (device.only = only))

describe('a device that holds a part of a folder', function () {
  this.timeout(120_000)
  let whole: Device
  let part: Device
  const syncAll = async () => {
    for (const device of [whole, part, whole, part]) await device.sync()
  }
  const start = async (...only: string[]) => {
    const versions = new MemoryVersions()
    ;[whole, part] = [new Device('whole', versions), new Device('part', versions)]
    part.only = only
    whole.write(FILES)
    await syncAll()
  }

  it('syncs its paths and the ignore file, and deletes only those with the directory above them', async () => {
    await start('p/new')
    whole.write({ '.kairosignore': '*.tmp' })
    part.write({ 'p/new/3': 'three' })
    await syncAll()
    expect(filesOf(part)).to.eql({ '.kairosignore': '*.tmp', 'p/new/2': 'two', 'p/new/3': 'three' })
    expect(filesOf(whole)).to.include({ 'p/new/3': 'three' })
    part.remove('p')
    await syncAll()
    expect(filesOf(whole)).to.have.all.keys('.kairosignore', 'p/old/1', 'p/note.txt', 'top')
  })

  it('gives up synced files, and keeps and names those that it has changed', async () => {
    await start()
    part.write({ top: 'edited' })
    await select(part, 'p/new')
    await syncAll()
    expect([filesOf(whole), filesOf(part)]).to.eql([FILES, { 'p/new/2': 'two', top: 'edited' }])
    expect([skippedBy(part), Object.keys(part.files).filter((path) => path.startsWith('p/old'))]).to.eql([['top'], []])
    await select(part)
    await syncAll()
    expect(filesOf(whole)).to.eql({ ...FILES, top: 'edited' })
  })

  it('takes nothing for a deletion that was removed while it was left out', async () => {
    await start()
    await select(part, 'top')
    part.remove('p')
    await select(part)
    await syncAll()
    expect([filesOf(whole), filesOf(part)]).to.eql([FILES, FILES])
  })

  it('holds back the deletion of a file that was moved out of its paths', async () => {
    await start('p/new')
    part.remove('p/new/2')
    part.write({ 'elsewhere/2': 'two' })
    await syncAll()
    expect([filesOf(whole), skippedBy(part)]).to.eql([FILES, ['elsewhere/2', 'p/new/2']])
  })

  inFull.it(
    'holds it back wherever the move falls into a scan, also if the scan sees the file at both places',
    async () => {
      for (let moment = 1, calls = 0; calls <= 0; moment++) {
        await start('p/new')
        part.write({ 'z/other': 'other' })
        await part.sync()
        calls = moment
        part.disk.before = () => void (--calls === 0 && part.disk.move('/f/p/new', '/f/z/moved'))
        part.merger.scanner.hint()
        await syncAll()
        expect(filesOf(whole), `at call ${moment}`).to.eql(FILES)
      }
    },
  )

  it('sends a deletion that follows a file outside its paths, although the disk is never quiet', async () => {
    await start('p/new')
    part.write({ 'z/other': 'other' })
    part.disk.before = () => part.merger.scanner.hint('z')
    for (let round = 0; round < 2; round++) await part.round()
    part.disk.before = () => {}
    part.remove('p/new/2')
    await syncAll()
    expect(filesOf(whole)).to.not.have.property('p/new/2')
  })

  it('sends the conflict copy of a single file that it holds', async () => {
    await start('p/note.txt')
    whole.write({ 'p/note.txt': 'theirs' })
    part.write({ 'p/note.txt': 'mine' })
    await syncAll()
    expect(Object.values(filesOf(whole))).to.include.members(['theirs', 'mine'])
  })

  it('changes no version, wherever a kill interrupts its changes of the selection', async () => {
    const paths = ['p', 'p/old', 'p/new', 'p/new/2', 'top']
    for (const seed of newSeeds(rounds(15))) {
      const dice = new Dice(seed)
      await start()
      for (let step = 0; step < 6; step++) {
        let calls = dice.whole(1, 80)
        part.disk.before = () => {
          if (--calls <= 0) throw new Error('killed')
        }
        const only = paths.filter(() => dice.chance(0.3))
        await Promise.try(async () => (await part.round(), await select(part, ...only), await part.sync())).catch(
          () => {},
        )
        part.disk.before = () => {}
        part.kill()
        if (dice.chance(0.5) && part.only.length > 0 && !part.only.includes('top')) part.remove('top')
      }
      await part.round()
      await select(part)
      await syncAll()
      expect([filesOf(whole), filesOf(part)], `seed ${seed}`).to.eql([FILES, FILES])
    }
  })
})
