/** What people have done to the files of a folder. Every content is written once, and its first line is its name. */
import fs from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { listFiles } from '../files.ts'
import type { Period } from '../period.ts'
import type { Answer, Cell, Node } from '../types.ts'
import type { World } from '../world.ts'

const MARKER = '.kairos-folder'
const TORN = 'a torn content'

interface Content {
  text: string
  /** Every path at which a person has put it. */
  paths: Set<string>
  /** The devices on whose disks it was seen. */
  keepers: Set<Node>
  /** A device that had it has said that it is in sync. */
  isStored?: boolean
  isGivenUp?: boolean
}

export class Folder {
  readonly name: string
  home: Cell
  readonly contents = new Map<string, Content>()
  /** Versions by their CIDs, with the contents that each must have while it is retained. */
  readonly versions = new Map<string, { contents: string[]; period: Period }>()
  readonly unmounted = new Set<Node>()
  /** Since the last checks, these devices were told to leave some files to the home cell. */
  readonly reliant = new Set<Node>()
  /** The names of the cells that may have lost a hosted copy, which the home cell notices only after a while. */
  readonly doubtfulHosts = new Set<string>()
  /** Both are known once `folder add` has answered. */
  id?: string
  recoveryKey?: string
  isRemoved = false
  /** The home cell has lost a full node or has gone back in its history, so it may lack blocks and versions. */
  isShaken = false
  hasShortHistory = false
  readonly #devices = new Set<Node>()
  /** A node is listed once for each of its unfinished commands. */
  readonly #typing: Node[] = []
  readonly #world: World

  constructor(world: World, home: Cell) {
    this.#world = world
    this.name = world.numbered('folder')
    this.home = home
  }

  /** The members that have a directory for it, whether they sync or not. */
  get devices(): Node[] {
    return [...this.#devices].filter(({ state }) => state === 'member')
  }

  directory({ machine }: Node): string {
    return join(machine.home, this.name)
  }

  addDevice(node: Node): void {
    fs.mkdirSync(this.directory(node), { recursive: true })
    this.#devices.add(node)
  }

  type(node: Node, verb: string, ...rest: string[]): Promise<Answer> {
    this.#typing.push(node)
    return this.#world
      .type(node, `folder ${[verb, this.name, ...rest].join(' ')} --timeout 30s`)
      .finally(() => this.#typing.splice(this.#typing.indexOf(node), 1))
  }

  isTypingOn(node: Node): boolean {
    return this.#typing.includes(node)
  }

  join(node: Node): Promise<Answer> {
    this.addDevice(node)
    return this.type(node, 'join', this.directory(node), '--cell', this.home.name)
  }

  /** @returns the name of each file's content, by the file's path */
  read(directory: string): Map<string, string> {
    const paths = listFiles(directory).map(({ path }) => relative(directory, path))
    const identify = (path: string): [string, string] => {
      const text = fs.readFileSync(join(directory, path), 'latin1')
      const [name] = text.split('\n', 1)
      return [path, this.contents.get(name)?.text === text ? name : TORN]
    }
    return new Map(
      paths
        .filter((path) => !path.startsWith(MARKER))
        .sort()
        .map(identify),
    )
  }

  filesOn(node: Node): Map<string, string> {
    return this.read(this.directory(node))
  }

  write(node: Node, path: string, size = 100): void {
    const [name, file] = [this.#world.numbered('content'), join(this.directory(node), path)]
    const files = this.filesOn(node)
    if (files.has(dirname(path))) this.delete(node, dirname(path))
    if (files.has(path)) this.giveUp(files.get(path)!)
    else if (fs.existsSync(file)) this.delete(node, path)
    this.contents.set(name, { text: `${name}\n`.padEnd(size, '.'), paths: new Set([path]), keepers: new Set([node]) })
    flush(this.directory(node))
    fs.mkdirSync(dirname(file), { recursive: true })
    fs.writeFileSync(file, this.contents.get(name)!.text)
    this.#world.note(`${node.id}: ${path} gets ${name} in place of ${files.get(path) ?? 'nothing'}`, true)
  }

  delete(node: Node, path: string): void {
    for (const [file, content] of this.filesOn(node)) if (`${file}/`.startsWith(`${path}/`)) this.giveUp(content)
    flush(this.directory(node))
    fs.rmSync(join(this.directory(node), path), { recursive: true })
    this.#world.note(`${node.id}$ rm -r ${path}`, true)
  }

  move(node: Node, path: string): void {
    const [directory, to] = [this.directory(node), this.#world.numbered('moved')]
    flush(directory)
    fs.renameSync(join(directory, path), join(directory, to))
    for (const [file, content] of this.filesOn(node)) this.contents.get(content)?.paths.add(file)
    this.#world.note(`${node.id}$ mv ${path} ${to}`, true)
  }

  giveUp(content: string): void {
    if (content !== TORN) this.contents.get(content)!.isGivenUp = true
  }

  /** Leaves an empty mount point. */
  unmount(node: Node): void {
    const directory = this.directory(node)
    flush(directory)
    fs.renameSync(directory, `${directory}-drive`)
    fs.mkdirSync(directory)
    this.unmounted.add(node)
  }

  mount(node: Node): void {
    const directory = this.directory(node)
    fs.rmSync(directory, { recursive: true, force: true })
    fs.renameSync(`${directory}-drive`, directory)
    this.unmounted.delete(node)
  }

  /** All simulated machines share one tree of paths, so a restored node would find the directory of its lost machine. */
  hideFormerDevices(): void {
    for (const node of this.#devices)
      if (node.state !== 'member' && !node.process) fs.rmSync(this.directory(node), { recursive: true, force: true })
  }

  /** Only a device that is in sync counts, because a power cut may take a file that has just arrived. */
  noteStored(node: Node, names: string[]): void {
    for (const content of names.flatMap((name) => this.contents.get(name) ?? [])) {
      content.keepers.add(node)
      content.isStored = true
    }
  }

  /** @param isSynced - whether some device has received all that the home cell has */
  checkDisks(isSynced: boolean): void {
    const isWhole = isSynced && !this.isShaken
    const found = new Set<string>()
    for (const node of this.devices) {
      for (const [path, content] of this.filesOn(node)) {
        if (content === TORN) this.#world.report('a folder has a file that nobody wrote', `${path} on ${node.id}`)
        found.add(content)
      }
      if (!isWhole) for (const content of this.read(join(this.directory(node), MARKER)).values()) found.add(content)
    }
    const keeps = (node: Node): boolean => node.state === 'member' && (isWhole || !this.reliant.has(node))
    for (const [name, { keepers, isStored, isGivenUp }] of this.contents) {
      if (found.has(name) || isGivenUp) continue
      if ((isWhole && isStored) || [...keepers].some(keeps))
        this.#world.report(
          'a folder loses a file',
          `no device has ${name}, which was on ${[...keepers].map(({ id }) => id)}`,
        )
      this.giveUp(name)
    }
    for (const { keepers } of this.contents.values()) for (const node of this.reliant) keepers.delete(node)
    this.reliant.clear()
  }
}

/** A person's change is durable at once, so a power cut must not undo the node's renames that came before it. */
function flush(directory: string): void {
  const descriptor = fs.openSync(directory, 'r')
  fs.fsyncSync(descriptor)
  fs.closeSync(descriptor)
  for (const entry of fs.readdirSync(directory, { withFileTypes: true }))
    if (entry.isDirectory()) flush(join(directory, entry.name))
}
