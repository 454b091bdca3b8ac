import { addressOf } from './address.ts'
import { pauseUnseen } from './seen.ts'
import type { NodeEvent } from '../../../../base/host/events.ts'

export type EventType = (typeof TYPES)[number]
type Listener = (event: NodeEvent) => void

const AGAIN_MS = 2000
/** A timeout is needed, because a machine that is down does not even refuse the connection. */
const TIMEOUT_MS = 6000
const TYPES = [
  'folder',
  'peer.connected',
  'peer.disconnected',
  'peer.refused',
  'peer.banned',
  'peer.revoked',
  'coherence',
  'clocks',
  'collapse',
  'signal',
  'cell',
  'epoch',
  'equivocation',
  'motion',
  'log',
  'pin',
  'name',
  'share',
  'register',
  'node',
  'alert',
  'reminder',
  'lock',
  'gap',
] as const

/**
 * The node's live events, over one connection for the whole page. After a break it resumes after the last event seen.
 */
class Events extends EventTarget {
  readonly #listeners = new Set<{ types: readonly EventType[]; listener: Listener }>()
  #source: EventSource | undefined
  #cursor: number | undefined
  #isStarted = false
  /** When the node stopped answering; undefined while it answers. */
  lostSince: number | undefined
  /** When this page found that the cell has no quorum; undefined while it has one. */
  noQuorumSince: number | undefined
  /** Whether the cell has no quorum because it is new, and waits for the vote of the operators. */
  isUnadmitted = false
  /** The time of the oldest data that is shown from an earlier visit. */
  #oldest: number | undefined

  /** The time of the state that the page shows; undefined while the page is current. */
  get shownSince(): number | undefined {
    return this.lostSince === undefined ? undefined : Math.min(this.lostSince, this.#oldest ?? Infinity)
  }

  /** @param at - the time of the old data that is now shown; undefined when no old data is shown any more */
  show(at: number | undefined): void {
    this.#oldest = at === undefined ? undefined : Math.min(at, this.#oldest ?? Infinity)
    if (this.lostSince !== undefined) this.dispatchEvent(new Event('change'))
  }

  setNoQuorum(since: number | undefined): void {
    this.noQuorumSince = since
    this.dispatchEvent(new Event('change'))
  }

  /** Must be called once the page knows who is signed in. */
  start(): void {
    if (this.#isStarted) return
    this.#isStarted = true
    this.#open()
    pauseUnseen(
      () => this.#close(),
      () => this.#open(),
    )
  }

  /** @returns a function that unsubscribes */
  on(types: readonly EventType[], listener: Listener): () => void {
    const entry = { types, listener }
    this.#listeners.add(entry)
    return () => this.#listeners.delete(entry)
  }

  #open(): void {
    if (this.#source !== undefined) return
    const from = this.#cursor === undefined ? '' : `?cursor=${this.#cursor}`
    const source = new EventSource(addressOf(`/api/v1/events${from}`))
    this.#source = source
    for (const type of TYPES) source.addEventListener(type, ({ data }) => this.#tell(JSON.parse(data) as NodeEvent))
    setTimeout(() => {
      if (this.#source === source && source.readyState === EventSource.CONNECTING)
        this.#setLost(this.lostSince ?? Date.now())
    }, TIMEOUT_MS)
    source.addEventListener('open', () => this.#setLost(undefined))
    source.addEventListener('error', () => {
      this.#setLost(this.lostSince ?? Date.now())
      if (source.readyState !== EventSource.CLOSED || this.#source !== source) return
      this.#source = undefined
      setTimeout(() => document.visibilityState === 'visible' && this.#open(), AGAIN_MS)
    })
  }

  #close(): void {
    this.#source?.close()
    this.#source = undefined
  }

  #tell(event: NodeEvent): void {
    this.#cursor = event.cursor
    // After a gap anything may have changed.
    for (const { types, listener } of this.#listeners)
      if (event.type === 'gap' || types.includes(event.type as EventType)) listener(event)
  }

  #setLost(since: number | undefined): void {
    if (since === this.lostSince) return
    this.lostSince = since
    this.dispatchEvent(new Event('change'))
  }
}

export const events = new Events()
