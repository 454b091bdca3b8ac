import { steadyClock } from '../../../node/base/host/wall-clock.ts'
import { Merger } from '../../../node/extras/files/folders/sync/merger.ts'
import type { plan } from '../../../node/extras/files/folders/sync/plan.ts'
import type {
  Change,
  Neighbours,
  Sharing,
  StoredEntry,
  Version,
  VersionStore,
} from '../../../node/extras/files/folders/sync/ports.ts'
import { MemoryDisk } from '../storage/memory-disk.ts'

/** Stored versions in memory, without encryption. */
export class MemoryVersions {
  readonly history: Version[] = [{ id: '', root: undefined, counters: {} }]
  readonly listings = new Map<string, Array<[string, StoredEntry]>>()
  readonly blobs = new Map<string, Buffer>()
  /** What the home cell says about its room. */
  freeBytes = Infinity
  syncsLinks = false
  sharing: Sharing | undefined
  restoredAt: number | undefined
  /** The device that is a full node of the restored cell. */
  restoredOn: string | undefined
  readonly #writers = new Map<string, string>()
  keptMs = 30 * 86_400_000
  #commits = 0
  #blobs = 0

  get head(): Version {
    return this.history.at(-1)!
  }

  /** @param before - runs ahead of each call, and once more when a commit has been made */
  storeFor(writer: string, before: (call: string) => void = () => {}): VersionStore {
    const { blobs, history } = this
    return {
      copies: {
        check: async (_, files) => (
          before('check'),
          files.map(({ file }) => (blobs.has(file.ref) ? 'readable' : 'unreadable'))
        ),
        survey: async (_, files) => ({
          refs: new Set(Array.from(files(), ({ ref }) => ref).filter((ref) => !blobs.has(ref))),
          hasLostListing: false,
        }),
        keptMs: async () => this.keptMs,
      },
      head: async () => (
        before('head'),
        {
          ...this.head,
          restoredAt: this.restoredAt,
          isRestoredHere: this.restoredOn === writer,
          syncsLinks: this.syncsLinks,
          sharing: this.sharing,
        }
      ),
      async *history() {
        yield* history.map(({ id }) => id).reverse()
      },
      version: async (wanted) => {
        const version = history.find(({ id }) => id === wanted)!
        return { ...version, isOwn: this.#writers.get(wanted) === writer }
      },
      list: async (ref) => (before('listing'), this.listings.get(ref)!),
      async *read({ ref }) {
        before('fetch')
        yield blobs.get(ref)!
      },
      room: async () => ({
        own: { freeBytes: Infinity, node: 'this node' },
        home: { freeBytes: this.freeBytes, node: 'desk' },
      }),
      write: async (content) => {
        before('store')
        const bytes = Buffer.concat(await Array.fromAsync(content))
        blobs.set(`blob${++this.#blobs}`, bytes)
        return `blob${this.#blobs}`
      },
      commit: async (parent, changes, beforeSend) => {
        const id = `v${++this.#commits}`
        await beforeSend(id)
        before('commit')
        if (parent.id !== this.head.id) return undefined
        const version = this.commit(writer, changes, id)
        before('committed')
        return version
      },
    }
  }

  /** Damages every stored copy of a text. */
  lose(text: string): void {
    for (const [ref, bytes] of this.blobs) if (bytes.toString() === text) this.blobs.delete(ref)
  }

  commit(writer: string, changes: Change[], id = `v${++this.#commits}`): Version {
    const { counters } = this.head
    let { root } = this.head
    for (const { path, entry } of changes) root = this.#with(root, path.split('/'), entry)
    this.history.push({
      id,
      root,
      at: this.#writers.set(id, writer).size,
      counters: { ...counters, [writer]: (counters[writer] ?? 0) + 1 },
    })
    return this.head
  }

  #with(ref: string | undefined, [name, ...rest]: string[], entry: Change['entry']): string {
    const listing = new Map(this.listings.get(ref ?? ''))
    if (name !== undefined) {
      const old = listing.get(name)
      const inner = old?.kind === 'directory' ? old.ref : undefined
      const privacy = (rest.length > 0 ? old : entry)?.isPrivate && { isPrivate: true }
      if (rest.length > 0 || entry?.kind === 'directory')
        listing.set(name, { kind: 'directory', ref: this.#with(inner, rest, entry), ...privacy })
      else if (entry === undefined) listing.delete(name)
      else listing.set(name, entry)
    }
    this.listings.set(`list${this.listings.size}`, [...listing])
    return `list${this.listings.size - 1}`
  }

  contents(ref = this.head.root, prefix = ''): Record<string, string> {
    const found: Record<string, string> = {}
    for (const [name, entry] of this.listings.get(ref ?? '') ?? []) {
      found[prefix + name] = entry.kind === 'file' ? this.blobs.get(entry.ref)!.toString() : '/'
      if (entry.kind === 'directory') Object.assign(found, this.contents(entry.ref, `${prefix}${name}/`))
    }
    return found
  }
}

/** The product's merger on a disk in memory. The folder is `/f`. */
export class Device {
  readonly disk: MemoryDisk
  readonly name: string
  readOnly = false
  only: string[] = []
  merger: Merger | undefined
  neighbours: Neighbours | undefined
  /** Runs ahead of each call to the home cell. */
  beforeHome = (): void => {}
  readonly #versions: MemoryVersions
  readonly #planner: typeof plan | undefined

  constructor(name: string, versions: MemoryVersions, options: { folds?: boolean; planner?: typeof plan } = {}) {
    this.name = name
    this.#versions = versions
    this.#planner = options.planner
    this.disk = new MemoryDisk(options.folds)
    this.disk.write('/f/.kairos-folder/id', name)
    this.disk.makeDirectories('/state')
  }

  get files(): Record<string, string> {
    return this.disk.contents('/f')
  }

  write(files: Record<string, string>): void {
    for (const [path, text] of Object.entries(files)) this.disk.write(`/f/${path}`, text)
  }

  remove(path: string): void {
    this.disk.put(`/f/${path}`, undefined)
  }

  /** Forgets everything that is not on the disk. */
  kill(): void {
    this.merger?.scanner.close()
    this.merger = undefined
  }

  async round(signal = new AbortController().signal) {
    if (this.merger === undefined) {
      const { name, disk } = this
      const store = this.#versions.storeFor(name, (call) => (this.beforeHome(), disk.before(call, '')))
      const options = { directory: '/f', stateDirectory: '/state', marker: name, device: name, store, only: this.only }
      const merger = new Merger(
        {
          ...options,
          neighbours: this.neighbours,
          readOnly: () => this.readOnly,
          now: () => disk.now,
          clock: steadyClock(() => disk.now),
        },
        disk,
        () => {},
        this.#planner,
      )
      await merger.load()
      this.merger = merger
    }
    return this.merger.round(signal)
  }

  async sync() {
    for (let round = 0; round < 20; round++) {
      const outcome = await this.round()
      if (outcome !== 'again') return outcome
    }
    throw new Error(`${this.name} does not settle`)
  }
}
