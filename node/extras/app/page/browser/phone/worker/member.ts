/** A phone that has joined: its light node, and the chores that follow its folders. */
import { anySignal } from '../../../../../../../protocols/shared/any-signal.ts'
import { sleep } from '../../../../../../../protocols/shared/pause.ts'
import type { LightError } from '../../light/messages.ts'
import { LightNode } from '../../light/node.ts'
import type { Place } from '../../light/store.ts'
import type { Listed, FolderPath } from '../messages.ts'
import { Records } from '../records.ts'
import { BackgroundTask } from './chore.ts'
import { told } from './disk.ts'
import type { Downloads } from './downloads.ts'
import { folderRecords, Home } from './home.ts'
import { descend } from './placing.ts'
import type { Uploads } from './uploads.ts'

/** A folder that is newly shared with this phone appears within this time. */
const LIST_EVERY_MS = 20_000
const FIRST_FOLDER_MS = 3000

const listings = new Records<Listed[]>('listing')

export interface MemberInit {
  uploads: Uploads
  downloads: Downloads
  /** The records of the folders or the state of the connection have changed. */
  onChange(): Promise<void>
}

export class Member {
  readonly node: LightNode
  readonly home: Home
  readonly sending = new BackgroundTask()
  isConnected = false
  #problem: LightError | null = null
  readonly #init: MemberInit
  readonly #following = new BackgroundTask()
  readonly #stop = new AbortController()
  /** The access lists that the last round has seen. */
  #access = ''
  #chores: Promise<void>[] = []

  private constructor(node: LightNode, place: Place, init: MemberInit) {
    this.node = node
    this.home = new Home(node, place.bootstrap[0]!)
    this.#init = init
  }

  static async start(place: Place, version: string, init: MemberInit): Promise<Member> {
    const member = new Member(await LightNode.start(place, version), place, init)
    const { home, signal } = member
    await home.start(signal)
    member.#chores = [
      member.#following.run(() => member.#follow(), signal),
      member.sending.run(() => init.uploads.sendAll(home, signal), signal),
      init.downloads.chore.run(() => init.downloads.update(home, signal), signal),
    ]
    return member
  }

  get signal(): AbortSignal {
    return this.#stop.signal
  }

  /** A node that refuses this phone says why, which tells more than the failed call. */
  get problem(): LightError | null {
    const { problem } = this.node.state
    return this.#problem !== null && problem?.code.startsWith('E_CERT_') ? problem : this.#problem
  }

  reconnect(): void {
    this.home.hangUp(() => true)
    this.#following.wake()
  }

  async list({ folder, path }: FolderPath): Promise<Listed[] | undefined> {
    const [key, opened] = [`${folder} ${path}`, this.home.last(folder)]
    if (opened === undefined || !this.isConnected) return listings.get(key)
    const { rest, entries: all } = await descend(this.home.lister(opened, this.signal), opened.version.tree, path)
    const entries = all.filter(([, entry]) => entry.kind !== 'file' || !entry.isLink)
    await (rest.length > 0 ? listings.delete(key) : listings.set(key, entries)).catch(() => undefined)
    return rest.length > 0 ? [] : entries
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all([...this.#chores, this.node.stop()])
  }

  /** Opens the head of each folder whenever it changes. It ends only by a failure. */
  async #follow(): Promise<never> {
    const { home } = this
    for (;;) {
      const round = new AbortController()
      const signal = anySignal([this.signal, round.signal])
      try {
        const ids = await home.list(signal)
        for (const id of ids) await home.open(id, signal)
        for (const folder of await folderRecords.all())
          if (!ids.includes(folder.id)) await folderRecords.set(folder.id, { ...folder, isWithdrawn: true })
        const access = ids.map((id) => home.last(id)?.version.access.cid).join()
        if (access !== this.#access) this.#init.uploads.retryDenied()
        if (access !== this.#access || !this.isConnected) this.sending.wake()
        this.#access = access
        ;[this.isConnected, this.#problem] = [true, null]
        this.#init.downloads.chore.wake()
        await this.#init.onChange()
        const due = sleep(ids.length === 0 ? FIRST_FOLDER_MS : LIST_EVERY_MS, signal)
        await Promise.race([due, ...ids.map((id) => home.watch(id, signal).catch(ignoreDenial))])
      } catch (error) {
        ;[this.isConnected, this.#problem] = [false, told(error)]
        await this.#init.onChange()
        throw error
      } finally {
        round.abort()
      }
    }
  }
}

/** The next list shows that the folder was withdrawn. */
function ignoreDenial(error: unknown): void {
  if (told(error).code !== 'E_FOLDER_DENIED') throw error
}
