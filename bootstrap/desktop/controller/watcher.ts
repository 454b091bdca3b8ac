/** Follows the folders, connections, alerts and reminders of the running node. */
import type { FolderRow, listFolders, showFolder } from '../../../node/extras/files/folders/device/routes.ts'
import type { listPeers } from '../../../node/mesh/network/routes.ts'
import type { Alert, listAlerts } from '../../../node/extras/ops/watch/routes.ts'
import type { Route } from '../../../node/base/http/route.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import { LineSplitter } from '../../../node/base/text/lines.ts'
import type { Kairos } from './kairos.ts'
import type { Notices } from './notices.ts'
import { isOnline, type Folder } from './status.ts'
import type { Identity } from './supervisor.ts'

/** A folder has no event for an ordinary transfer or a conflict, so its state is polled. */
const LOOK_EVERY_MS = 2500
const CALM_LOOK_EVERY_MS = 8000
/** Somebody probably waits for a node that has just started. */
const EAGER = { forMs: 15_000, everyMs: 1000 }
const LOW_POWER_LOOK_EVERY_MS = 15_000
/** Listing the alerts runs all checks, so it waits for an event. The first list has the alerts of earlier runs. */
const FIRST_ALERTS_MS = 45_000
const EVENTS = { method: 'GET', path: '/api/v1/events', accepts: [] } as unknown as Route

export interface WatcherInit {
  kairos: Kairos
  self: Identity
  isLowPower: boolean
  onChange(): void
  onReminder(reminder: Parameters<Notices['remind']>[0]): void
}

export class Watcher {
  folders: Folder[] = []
  alerts: Alert[] = []
  isOnline = false
  hasLooked = false
  readonly #init: WatcherInit
  readonly #stop = new AbortController()
  /** By the folder's id. `of` tells for which counts the details were read. */
  readonly #details = new Map<string, { of: string } & Pick<Folder, 'conflicts' | 'skipped'>>()
  readonly #startedMs = performance.now()
  #hurry = new AbortController()
  #alertsDueMs = performance.now() + FIRST_ALERTS_MS
  #arePeersDue = true

  constructor(init: WatcherInit) {
    this.#init = init
    void this.#poll()
    void this.#listen()
  }

  stop(): void {
    this.#stop.abort()
    this.hurry()
  }

  hurry(): void {
    this.#hurry.abort()
  }

  async #poll(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      this.#hurry = new AbortController()
      await this.#look().catch(() => {
        this.isOnline = false
        this.#arePeersDue = true
      })
      if (this.#stop.signal.aborted) return
      this.hasLooked = true
      this.#init.onChange()
      await rest(this.#pauseMs(), this.#hurry.signal)
    }
  }

  #pauseMs(): number {
    if (performance.now() - this.#startedMs < EAGER.forMs) return EAGER.everyMs
    if (this.folders.some(({ state }) => state === 'syncing')) return LOOK_EVERY_MS
    return this.#init.isLowPower ? LOW_POWER_LOOK_EVERY_MS : CALM_LOOK_EVERY_MS
  }

  async #look(): Promise<void> {
    const { kairos, self } = this.#init
    if (this.#arePeersDue || !this.isOnline) {
      this.#arePeersDue = false
      const { peers } = await kairos.get<typeof listPeers>('/api/v1/peers', { cell: self.cell, limit: 10_000 })
      this.isOnline = isOnline(self.role, peers)
    }
    if (self.role === 'full' || self.role === 'light') {
      const { folders } = await kairos.get<typeof listFolders>('/api/v1/folders')
      this.folders = await Promise.all(folders.map((row) => this.#detailed(row)))
    }
    if (performance.now() >= this.#alertsDueMs) {
      this.#alertsDueMs = Infinity
      this.alerts = (await kairos.get<typeof listAlerts>('/api/v1/alerts')).alerts
    }
  }

  /** The details cost a scan, so they are read only when the row shows that they have changed. */
  async #detailed(row: FolderRow): Promise<Folder> {
    const { id, state, conflictCopies } = row
    const known = this.#details.get(id)
    const isIncomplete = state === 'incomplete' || (state === 'syncing' && (known?.skipped.length ?? 0) > 0)
    const of = `${conflictCopies} ${isIncomplete}`
    if (conflictCopies === 0 && !isIncomplete) this.#details.delete(id)
    else if (of !== known?.of) {
      const { conflicts, skipped } = await this.#init.kairos.get<typeof showFolder>('/api/v1/folders/{name}', {
        name: id,
      })
      this.#details.set(id, { of, conflicts, skipped })
    }
    const { conflicts = [], skipped = [] } = this.#details.get(id) ?? {}
    return { ...row, conflicts, skipped }
  }

  async #listen(): Promise<void> {
    const { signal } = this.#stop
    for (let cursor = 0; !signal.aborted; await rest(LOOK_EVERY_MS, signal)) {
      try {
        const splitter = new LineSplitter()
        for await (const bytes of this.#init.kairos.client(signal).bytes(EVENTS, { cursor })) {
          const lines = splitter.take(bytes).map(String)
          for (const line of lines.filter((one) => one.startsWith('data: '))) {
            const event = JSON.parse(line.slice('data: '.length))
            cursor = event.cursor ?? cursor
            this.#onEvent(event)
          }
        }
      } catch {
        // The polling meets the same failure and shows it.
      }
      this.#arePeersDue = true
    }
  }

  #onEvent({ type, data }: { type?: string; data: never }): void {
    if (type === 'reminder') return this.#init.onReminder(data)
    if (type === 'alert') this.#alertsDueMs = 0
    else if (type === 'peer.connected' || type === 'peer.disconnected') this.#arePeersDue = true
    else if (type !== 'folder') return
    this.hurry()
  }
}
