/** Random stories of direct sync, and its promises. `FOLDER_TRACE=1` adds the steps to a failure. */
import { expect } from 'chai'
import { Dice } from '../../simulation/dice.ts'
import { diskError } from '../storage/memory-disk.ts'
import { DAY_MS, Household, type Laptop } from './folder-household.ts'

/** Each of these names, with all that lies below it, is edited in turn. */
const TOPS = ['a', 'b', 'd']
const PATHS = ['a', 'a', 'b', 'd/x', 'd/y', 'd/e/z']
const WRITERS = ['x', 'y', 'z']

/** Three writers and a reader edit, meet, sleep and crash, while their home cell comes and goes. */
abstract class Story {
  readonly home = new Household([...WRITERS, 'reader'])
  readonly writers = this.home.devices.slice(0, 3)
  readonly dice: Dice
  readonly trace: string[] = []
  /** The texts that each path has had. */
  readonly earlier = new Map<string, string[]>()
  #texts = 0

  constructor(seed: number) {
    this.dice = new Dice(seed)
    this.home.share(WRITERS)
    this.home.onAnswer = (from, to) => {
      expect(this.isWriterFor(from, to) && this.isWriterFor(to, from), `${from.name} answers ${to.name}`).to.equal(true)
      expect(from.list, 'the access lists of two devices that exchange').to.equal(to.list)
    }
  }

  abstract edit(device: Laptop): Promise<void> | void
  abstract check(): Promise<void> | void

  isWriterFor(device: Laptop, other: Laptop): boolean {
    return device.merger!.folder.index.notes.sharing!.writers.includes(other.name)
  }

  below(limit: number): number {
    return Math.floor(this.dice.next() * limit)
  }

  pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!
  }

  write(device: Laptop, path: string, text = `text ${String(++this.#texts).padStart(4, '0')}`): string {
    this.trace.push(`${device.name} writes ${path}: ${text}`)
    this.earlier.set(path, [...(this.earlier.get(path) ?? []), text])
    device.write({ [path]: text })
    return text
  }

  remove(device: Laptop, path: string): void {
    this.trace.push(`${device.name} removes ${path}`)
    device.remove(path)
  }

  /** @param meanwhile - what a person may do in the middle of the round */
  async troubledRound(device: Laptop, meanwhile?: () => void): Promise<void> {
    const trouble = this.below(8)
    let [left, isDead] = [this.below(60), false]
    this.trace.push(`${device.name} runs a round with trouble ${trouble}/${left}`)
    const wasAtHome = device.reachesHome
    device.disk.before = (call) => {
      if (trouble === 0 && left-- <= 0) isDead = true
      if (trouble === 1 && ['committed', 'link', 'unlink', 'rename'].includes(call) && this.below(3) === 0)
        isDead = true
      if (isDead) throw diskError('EIO')
      if (trouble === 2 && left-- <= 0 && ['write', 'create', 'mkdir', 'link'].includes(call)) throw diskError('ENOSPC')
      if (trouble === 3 && this.below(15) === 0) meanwhile?.()
      if (trouble === 4 && call === 'commit') device.reachesHome = false
    }
    await device.round().catch((error: unknown) => {
      if (!(error instanceof Error) || !('code' in error || /changed while/.test(error.message))) throw error
    })
    device.disk.before = () => {}
    device.reachesHome &&= wasAtHome
    if (isDead) device.kill()
  }

  async move(): Promise<void> {
    const [event, device] = [this.below(10), this.pick(this.home.devices)]
    if (event < 3) this.home.setHome(event === 0)
    else if (event < 4) device.reachesHome = !device.reachesHome
    else if (event < 5) device.kill()
    else device.place = this.pick(['table', 'table', 'table', 'office', undefined])
    const where = this.writers.map(({ name, place, reachesHome }) => `${name}: ${place}${reachesHome ? ', home' : ''}`)
    this.trace.push(`${event === 4 ? `${device.name} restarts; ` : ''}${where.join('; ')}`)
  }

  async run(): Promise<void> {
    const [first] = this.writers
    for (const path of ['a', 'd/x']) this.write(first!, path)
    await this.home.settle()
    this.home.setHome(false)
    for (let step = 0; step < 70; step++) {
      const [device, event] = [this.pick(this.home.devices), this.below(100)]
      this.home.pass(this.pick([0, 1, 5000]))
      if (event < 35) await this.edit(this.pick(this.writers))
      else if (event < 50) await this.move()
      else if (event < 85) await this.round(device)
      else {
        this.trace.push('all settle')
        await this.home.settle()
      }
    }
    this.trace.push('all meet at home')
    this.home.setHome(true)
    for (const device of this.home.devices) device.place = 'table'
    await this.home.settle()
    await this.check()
  }

  round(device: Laptop): Promise<void> {
    return this.troubledRound(device)
  }
}

/** Only the device that has the latest change of a name edits it. The end must be that change, and nothing else. */
export class InTurn extends Story {
  readonly #holders = new Map(TOPS.map((top) => [top, this.writers[0]!]))
  readonly #latest = new Map<string, object>()

  #filesAt({ files }: Laptop, top: string): object {
    return Object.fromEntries(
      Object.entries(files)
        .filter(([path]) => path.split('/')[0] === top)
        .sort(),
    )
  }

  #latestAt(top: string): object {
    return this.#latest.get(top) ?? this.#filesAt(this.writers[0]!, top)
  }

  async edit(device: Laptop): Promise<void> {
    const path = this.pick(PATHS)
    const top = path.split('/')[0]!
    const holder = this.#holders.get(top)!
    if (holder !== device) {
      if (device.place === undefined || device.place !== holder.place || device.reachesHome !== holder.reachesHome)
        return
      this.trace.push(`${holder.name} and ${device.name} settle`)
      await this.home.settle([holder, device])
      // The same content is no proof that the change has arrived, because a revert repeats content.
      const isLevel = device.reachesHome
        ? holder.merger!.skipped.length + device.merger!.skipped.length === 0
        : device.direct.devices.some(({ name, state }) => name === holder.name && state === 'level')
      if (!isLevel || JSON.stringify(this.#filesAt(device, top)) !== JSON.stringify(this.#latestAt(top))) return
      this.#holders.set(top, device)
    } else if (JSON.stringify(this.#filesAt(device, top)) !== JSON.stringify(this.#latestAt(top))) return
    const kind = this.below(8)
    if (kind < 2 && path in device.files) this.remove(device, kind === 0 ? path : top)
    else if (kind < 4 && this.earlier.has(path)) this.write(device, path, this.pick(this.earlier.get(path)!))
    else this.write(device, path)
    this.#latest.set(top, this.#filesAt(device, top))
  }

  check(): void {
    const expected = Object.assign({}, ...TOPS.map((top) => this.#latestAt(top)))
    expect(this.home.versions.contents(), 'the last edits').to.deep.equal(expected)
    for (const device of this.home.devices) expect(device.files, device.name).to.deep.equal(expected)
    for (const device of this.writers) expect(device.merger!.skipped).to.deep.equal([])
  }
}

/** Everybody edits at once, also during a round, and the access, the ignore rules and the history change. */
export class AtOnce extends Story {
  /** A text may vanish only after a person who had it has replaced or deleted it. */
  readonly #replaced = new Set<string>()

  edit(device: Laptop): void {
    const { disk, files } = device
    const path = this.below(6) === 0 ? this.pick(['d', 'd/e', 'A', ...Object.keys(files)]) : this.pick(PATHS)
    const [kind, old] = [this.below(12), disk.find(`/f/${path}`)]
    const names = path.split('/')
    if (names.some((_, at) => disk.find(`/f/${names.slice(0, at).join('/')}`)?.kind === 'file')) return
    if (path.startsWith('.kairosignore')) return
    if (kind === 0 && old !== undefined) {
      const to = this.pick(['a', 'b', 'c', 'd'])
      if (disk.find(`/f/${to}`) !== undefined) return
      this.trace.push(`${device.name} moves ${path} to ${to}`)
      return disk.move(`/f/${path}`, `/f/${to}`)
    }
    if (kind === 1) {
      if (this.below(4) > 0) return
      this.trace.push(`${device.name} changes the rules`)
      return device.write({ '.kairosignore': this.pick(['b\n', 'e/\n', '# none\n']) })
    }
    for (const text of [old?.data.toString() ?? '', ...Object.values(disk.contents(`/f/${path}`))])
      this.#replaced.add(text)
    if (old !== undefined && (kind < 6 || old.kind !== 'file')) this.remove(device, path)
    if (kind < 4) return
    const again = kind === 4 && this.earlier.get(path)?.filter((text) => this.#replaced.has(text))
    this.write(device, path, again && again.length > 0 ? this.pick(again) : undefined)
  }

  override round(device: Laptop): Promise<void> {
    const edit = () => device.name !== 'reader' && this.edit(device)
    if (this.below(8) > 0) return this.troubledRound(device, edit)
    return Promise.all(this.writers.map((one) => this.troubledRound(one))).then(() => undefined)
  }

  override async move(): Promise<void> {
    const { history } = this.home.versions
    const [event, device] = [this.below(24), this.pick(this.writers)]
    this.trace.push(`accident ${event} of ${device.name}`)
    if (event === 0) this.home.share(WRITERS.filter((name) => name !== device.name))
    else if (event === 1) this.home.share(WRITERS, this.below(3) > 0)
    else if (event === 2) history.length = 1 + this.below(history.length)
    else if (event === 3) this.home.pass(8 * DAY_MS)
    else if (event === 4) {
      device.kill()
      device.disk.put('/state/index', undefined)
    } else await super.move()
  }

  /** The end lifts all rules and removals, because an ignored file or a reader's edit rightly stays on one disk. */
  async check(): Promise<void> {
    const { versions, devices } = this.home
    this.home.share(WRITERS, true)
    for (let pass = 0; pass < 3; pass++) {
      await this.home.settle()
      for (const device of this.writers)
        for (const path of Object.keys(device.files)) if (path.startsWith('.kairosignore')) device.remove(path)
      await this.home.settle()
    }
    const stored = versions.contents()
    for (const { files, name } of this.writers) expect(files, `the files of ${name}`).to.deep.equal(stored)
    const kept = new Set([...Object.values(stored), ...Object.values(devices[3]!.files)])
    const written = new Set([...this.earlier.values()].flat())
    expect([...written.difference(this.#replaced).difference(kept)], 'lost edits').to.deep.equal([])
  }
}

export async function play(Kind: typeof InTurn | typeof AtOnce, seed: number): Promise<void> {
  const story = new Kind(seed)
  await story.run().catch((error: Error) => {
    error.message = `seed ${seed}: ${error.message}${process.env['FOLDER_TRACE'] ? `\n${story.trace.join('\n')}` : ''}`
    throw error
  })
}
