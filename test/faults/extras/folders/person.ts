/** What a person does to the files on one device. The oracle is told of each change. */
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import type { Dice } from '../../../simulation/dice.ts'
import { CONFLICT, contentOf, pathsIn } from './oracle.ts'
import type { World } from './world.ts'

/** Every device uses these names, so that edits collide. `plans` is a file at some times and a directory at others. */
const COMMON = ['notes.txt', 'todo.txt', 'work/report.txt', 'work/old/draft.txt', 'plans', 'plans/trip.txt']
const MAX_FILES = 30
/** A file of this size is encrypted and hashed in the node's other thread. */
export const LARGE_BYTES = 300_000

export class Person {
  readonly #world: World
  readonly #device: string
  readonly #dice: Dice

  constructor(world: World, device: string, dice: Dice) {
    this.#world = world
    this.#device = device
    this.#dice = dice
  }

  /** Adds enough files for a transfer that takes a while. */
  addAlbum(): void {
    const paths = this.#paths()
    if (paths.length > MAX_FILES) this.#delete(this.#dice.pick(paths)!.split('/')[0]!)
    const album = this.#world.newName('album')
    for (let count = this.#dice.whole(3, 8); count > 0; count--)
      this.write(`${album}/${count}.jpg`, count === 1 ? LARGE_BYTES : undefined)
  }

  changeSomething(): void {
    const dice = this.#dice
    const [kind, common, isWhole] = [dice.next(), dice.pick(COMMON)!, dice.chance(0.3)]
    const file = dice.pick(this.#paths())
    if (file === undefined || kind < 0.35) return this.write(common)
    const path = isWhole && file.includes('/') ? dirname(file) : file
    if (kind < 0.6) this.write(CONFLICT.test(file) ? common : file)
    else if (kind < 0.8) this.#move(path)
    else this.#delete(path)
  }

  moveAll(): void {
    for (const top of new Set(this.#paths().map((path) => path.split('/')[0]!))) this.#move(top)
  }

  /** Half of the files have one size, so that many edits keep the size. */
  write(path: string, size = this.#dice.chance(0.5) ? 100 : this.#dice.whole(100, 2000)): void {
    if (this.#stat(dirname(path))?.isFile()) this.#delete(dirname(path))
    if (this.#stat(path)?.isDirectory()) this.#delete(path)
    const replaced = this.#stat(path) && this.#read(path)
    const bytes = Buffer.alloc(size, `${this.#world.newName('content')}\n`)
    fs.mkdirSync(this.#at(dirname(path)), { recursive: true })
    const target = this.#at(this.#dice.chance(0.5) ? path : `${path}.new`)
    fs.writeFileSync(target, bytes)
    fs.renameSync(target, this.#at(path))
    this.#world.oracle.wrote({ device: this.#device, path, content: contentOf(bytes) }, replaced)
    this.#world.note(`${this.#device} writes ${path} (${contentOf(bytes)}) over ${replaced ?? 'nothing'}`)
  }

  /** Replaces the content of a file that a program has open. */
  writeThrough(descriptor: number, path: string): void {
    const [replaced, bytes] = [this.#read(path), Buffer.alloc(200, `${this.#world.newName('content')}\n`)]
    fs.ftruncateSync(descriptor)
    fs.writeSync(descriptor, bytes, 0, bytes.length, 0)
    this.#world.oracle.wrote({ device: this.#device, path, content: contentOf(bytes) }, replaced)
    this.#world.note(`${this.#device} writes the open ${path} (${contentOf(bytes)}) over ${replaced}`)
  }

  deleteIfThere(path: string): void {
    if (this.#stat(path) !== undefined) this.#delete(path)
  }

  #move(from: string): void {
    const to = join(
      this.#dice.pick(['', 'work', 'sorted'].filter((top) => top !== from))!,
      this.#world.newName('moved'),
    )
    fs.mkdirSync(this.#at(dirname(to)), { recursive: true })
    fs.renameSync(this.#at(from), this.#at(to))
    for (const path of this.#paths(to))
      this.#world.oracle.moved({ device: this.#device, path, content: this.#read(path) })
    this.#world.note(`${this.#device} moves ${from} to ${to}`)
  }

  #delete(path: string): void {
    const contents = this.#paths(path).map((file) => this.#read(file))
    for (const content of contents) this.#world.oracle.deleted(content, this.#device)
    fs.rmSync(this.#at(path), { recursive: true })
    this.#world.note(`${this.#device} deletes ${path} (${contents.join(' ')})`)
  }

  #paths(below = ''): string[] {
    return this.#stat(below)!.isFile() ? [below] : pathsIn(this.#at(''), below)
  }

  #read(path: string): string {
    return contentOf(fs.readFileSync(this.#at(path)))
  }

  #stat(path: string): fs.Stats | undefined {
    return fs.statSync(this.#at(path), { throwIfNoEntry: false })
  }

  #at(path: string): string {
    return join(this.#world.directory(this.#device), path)
  }
}
