import { expect } from 'chai'
import { plan } from '../../../node/extras/files/folders/sync/plan.ts'
import type { Step } from '../../../node/extras/files/folders/sync/plan.ts'
import { Device, MemoryVersions } from '../../helpers/content/folder-devices.ts'
import { inFull } from '../../helpers/in-full.ts'
import { diskError } from '../../helpers/storage/memory-disk.ts'
import { rounds, SEED } from '../../helpers/seeds.ts'

const NAMES = ['a', 'A', 'b', 'c.txt', '\u00E9', 'e\u0301']

/** Three people edit, also in the middle of a round, while devices are killed, disks fill up and the head rolls back. */
class Simulation {
  readonly versions = new MemoryVersions()
  readonly devices: Device[]
  /** Every text is written once. It may vanish only after a person who had it replaced or deleted it. */
  readonly written = new Set<string>()
  readonly replaced = new Set<string>()
  #state: number

  constructor(seed: number, planner: typeof plan) {
    this.#state = Math.imul(seed, 0x9e3779b1) || 1
    this.versions.syncsLinks = seed % 2 === 0
    this.devices = ['x', 'y', 'z'].map((name) => new Device(name, this.versions, { folds: name === 'z', planner }))
  }

  below(limit: number): number {
    this.#state ^= this.#state << 13
    this.#state ^= this.#state >>> 17
    this.#state ^= this.#state << 5
    return (this.#state >>> 0) % limit
  }

  path(device: Device): string {
    const known = Object.keys(device.files)
    if (known.length > 0 && this.below(3) > 0) return `/f/${known[this.below(known.length)]}`
    return `/f/${Array.from({ length: 1 + this.below(3) }, () => NAMES[this.below(NAMES.length)]).join('/')}`
  }

  edit(device: Device): void {
    const { disk } = device
    const path = this.path(device)
    const parts = path.split('/')
    const isUnderFile = (names: string[]) =>
      names.some((_, at) => (disk.find(names.slice(0, at).join('/'))?.kind ?? 'directory') !== 'directory')
    const old = disk.find(path)
    const kind = this.below(8)
    if (isUnderFile(parts)) return
    if (kind === 0 && old !== undefined) {
      const to = `/f/${NAMES[this.below(NAMES.length)]}`
      if ((disk.find(to) ?? old) === old) disk.move(path, to)
      return
    }
    for (const text of [old?.data.toString() ?? '', ...Object.values(disk.contents(path))]) this.replaced.add(text)
    if (old !== undefined && (kind < 5 || old.kind !== 'file')) disk.put(path, undefined)
    if (kind === 1) return
    if (kind === 2) return disk.makeDirectories(path)
    const text = `text ${String(this.written.size).padStart(4, '0')}`
    this.written.add(text)
    if (kind !== 3 || !this.versions.syncsLinks) return disk.write(path, text)
    disk.makeDirectories(parts.slice(0, -1).join('/'))
    disk.add(path, 'link').data = Buffer.from(text)
  }

  async troubledRound(device: Device): Promise<void> {
    const trouble = this.below(6)
    let left = this.below(120)
    let isDead = false
    device.disk.before = (call) => {
      if (trouble === 0 && left-- <= 0) isDead = true
      if (trouble === 1 && ['committed', 'link', 'unlink'].includes(call) && this.below(3) === 0) isDead = true
      if (isDead) throw diskError('EIO')
      if (trouble === 2 && left-- <= 0 && ['write', 'create', 'mkdir', 'link'].includes(call)) throw diskError('ENOSPC')
      if (trouble === 3 && this.below(15) === 0) this.edit(device)
      if (trouble === 4 && this.below(30) === 0) throw diskError('EIO')
    }
    await device.round().catch((error: unknown) => {
      if (!(error instanceof Error) || error instanceof TypeError) throw error
    })
    device.disk.before = () => {}
    if (isDead) device.kill()
  }

  async run(): Promise<void> {
    const { history } = this.versions
    for (let step = 0; step < 80; step++) {
      const device = this.devices[this.below(3)]!
      const event = this.below(100)
      device.disk.now += [0, 0, 1, 5000][this.below(4)]!
      if (event < 45) this.edit(device)
      else if (event < 90) await this.troubledRound(device)
      else if (event < 97) await Promise.all(this.devices.map((each) => this.troubledRound(each)))
      else if (event < 99) history.length = 1 + this.below(history.length)
      else {
        device.kill()
        device.disk.put('/state/index', undefined)
      }
      for (const text of Object.values(device.files))
        expect(text === '/' || this.written.has(text), 'a whole file').to.equal(true)
    }
    for (let pass = 0, head; head !== this.versions.head; pass++) {
      expect(pass, 'passes until the devices rest').to.be.below(10)
      head = this.versions.head
      for (const device of this.devices) await device.sync()
    }
    this.check()
  }

  check(): void {
    const stored = this.versions.contents()
    const kept = new Set(Object.values(stored))
    for (const { files, merger, disk } of this.devices) {
      const hiding = merger!.skipped.filter(({ reason }) => reason.includes('in place of a synced directory'))
      for (const { path } of hiding) kept.add(files[path]!)
      // A link that was moved to such a place cannot be sent, so it stays stored under its old name.
      const halfMoves = merger!.skipped.filter(({ reason }) =>
        hiding.some(({ path }) => reason.includes(`moved to ${path};`)),
      )
      const skipped = disk.folds ? merger!.skipped : [...hiding, ...halfMoves]
      for (const { reason } of skipped.filter((one) => !halfMoves.includes(one)))
        expect(reason).to.match(
          /cannot distinguish the name|keeps its old name|not empty|in place of a synced directory/,
        )
      const isSkipped = (path: string) => skipped.some((skip) => `${path}/`.startsWith(`${skip.path}/`))
      const synced = (all: object) => Object.fromEntries(Object.entries(all).filter(([path]) => !isSkipped(path)))
      expect(synced(files)).to.deep.equal(synced(stored))
      expect([...disk.find('/f/.kairos-folder')!.children.keys()].filter((name) => name !== 'trash')).to.deep.equal([
        'id',
      ])
    }
    const lost = this.written.difference(this.replaced).difference(kept)
    expect([...lost], 'lost edits').to.deep.equal([])
  }
}

const rewriting =
  (rewrite: (step: Step, trees: Parameters<typeof plan>[0]) => Step[]): typeof plan =>
  (trees, options) =>
    plan(trees, options).flatMap((step) => rewrite(step, trees))

const DEFECTS: Record<string, typeof plan> = {
  'a conflict leaves no copy': rewriting((step) => (step.do === 'set aside' ? [] : [step])),
  'a directory overwrites an edited file': rewriting((step) => (step.do === 'copy aside' ? [] : [step])),
  'a deletion beats an edit': rewriting((step, { base, remote }) =>
    step.do === 'upload' && base.get(step.path) && !remote.get(step.path) ? [{ ...step, do: 'remove' }] : [step],
  ),
  'deletions are never sent': rewriting((step) => (step.do === 'erase' ? [] : [step])),
}

describe('folder sync in a simulation', function () {
  this.timeout(rounds(120_000, 120_000))

  it('converges and loses no edit under kills, full disks, rollbacks and a disk that folds case', async () => {
    for (let seed = SEED; seed < SEED + rounds(40, 1); seed++) {
      await new Simulation(seed, plan).run().catch((error: Error) => {
        error.message = `seed ${seed}: ${error.message}`
        throw error
      })
    }
  })

  for (const [defect, planner] of Object.entries(DEFECTS)) {
    inFull.it(`notices when ${defect}`, async () => {
      let failure: Error | undefined
      for (let seed = 1; seed <= 200 && failure === undefined; seed++) {
        await new Simulation(seed, planner).run().catch((error: Error) => (failure = error))
      }
      expect(failure?.message).to.match(/lost edits|deeply equal|settle/)
    })
  }
})
