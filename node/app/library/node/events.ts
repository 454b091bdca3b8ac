// The data of every event. The compiler checks each `events.publish` against these types.
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { editDistance } from '../../../base/config/keys.ts'
import type { ErrorDocument } from '../../../base/host/errors.ts'
import type { EventData } from '../../../base/host/events.ts'
import type { PinEvent } from '../../../files/pins/service.ts'
import type { CellChange } from '../../../mesh/cell/events.ts'
import type { EpochEvent, MotionChange } from '../../../mesh/chain/events.ts'
import type { SignedClocks, SignedEvent } from '../../../mesh/chain/schemas.ts'
import type { Revoked } from '../../../mesh/membership/roster/revocations.ts'
import type { Refusal } from '../../../mesh/network/peers/refusals.ts'
import type { NetworkEvents } from '../../../mesh/network/types.ts'
import type { Due } from '../../../extras/app/practice/reminders/reminder-store.ts'
import type { OwnLockChange } from '../../../sensing/coherence/history.ts'
import type { CoherencePoint } from '../../../sensing/coherence/schemas.ts'
import type { WatchRow } from '../../../sensing/signals/routes.ts'

type SignalRow = Omit<WatchRow, 'type'>

declare module '../../../base/host/events.ts' {
  interface EventData {
    /** Earlier events are lost, so read the state again. */
    gap: { reason: 'restart' | 'dropped' }
    node: { state: 'started' | 'failed' }
    'peer.connected': NetworkEvents['connected'][0]
    'peer.disconnected': NetworkEvents['disconnected'][0]
    'peer.banned': NetworkEvents['banned'][0]
    'peer.refused': Refusal
    'peer.revoked': Revoked & { name?: string }
    /** `name` is that of the node `peerId`. */
    cell: CellChange & { cell: string; name?: string }
    epoch: EpochEvent
    /** A motion that is `closed` has `text` and `state`. */
    motion: {
      change: MotionChange
      id: string
      height: number
      text?: string
      state?: 'defeated' | 'withdrawn' | 'lapsed'
    }
    /** A validator has signed two votes at `height`, and the epoch `epoch` has the evidence. */
    equivocation: { peerId: string; kind: string; height: number; epoch: number }
    pin: PinEvent
    name: {
      change: 'set' | 'removed' | 'published' | 'unpublished'
      name: string
      by: string
      cid?: string | undefined
      was?: string | null | undefined
      ipns?: string | undefined
    }
    /** Another cell has begun to share something with this one. */
    share: { cell: string; kind: string; name: string; label: string | null }
    folder: { id: string; state: string }
    /** It comes once in each report period, whether or not anything has changed. */
    coherence: CoherencePoint
    clocks: {
      tSync: number | null
      state: string
      offsetMs: number | null
      signed: (SignedClocks & { epoch: number }) | null
    }
    /** A lock of the sensors has begun or ended. The clocks never cause this event. */
    collapse:
      | ({ scope: 'node' } & OwnLockChange)
      | ({ scope: 'mesh'; collapsed: boolean } & Pick<CoherencePoint, 't' | 'magnitudeSquared'>)
    /** News from the input of the signal in the configuration. */
    signal:
      | { type: 'loop'; pass: number; time: number }
      | { type: 'end'; readings: number }
      | { type: 'bad-sample'; line: number; error: ErrorDocument }
      | { type: 'failed'; error: ErrorDocument }
    lock: SignalRow & { chain: boolean }
    beat: SignalRow
    disturbance: SignalRow
    excursion: SignedEvent & { signal: string }
    gate: { state: 'open' | 'closed'; what: string; signal: string; epoch: number; reason?: string | undefined }
    log: { state: 'signed' | 'rewritten'; origin: string; size: number; root: string }
    register: { space: string }
    token: { change: 'issued' | 'renewed' | 'revoked'; subject: string | null; id: string | null }
    policy: { rules: number }
    job: { id: string; name: string | null; state: string; result: string | null }
    alert: { id: string; change: string; text: string; severity: string | null }
    quarantine: { peerId: string; name: string; isQuarantined: boolean }
    update: { what: string; version: string }
    reminder: Due
    chaos: { kind: string } & (
      | { state: 'begun'; fault: string; until: string }
      | { state: 'ended'; seconds: number }
      | { state: 'report'; recoverySeconds: number | null; alerts: unknown[] }
    )
  }
}

export type EventType = keyof EventData

/** An event of a node. A check of `type` gives `data` its type. `time` is in Unix milliseconds. */
export type KairosEvent<Type extends EventType = EventType> = {
  [One in Type]: { type: One; data: EventData[One]; time: number; cursor: number }
}[Type]

/**
 * Plain JavaScript has no compiler to catch a misspelt type, and a subscription to it would wait for ever.
 * @throws {CodedError} E_INVALID_INPUT
 */
export function checkEventTypes(wanted: unknown, known: readonly string[]): void {
  if (!Array.isArray(wanted) || wanted.length === 0)
    throw new CodedError('E_INVALID_INPUT', '`types` must be an array with at least one type of event', {
      hint: "write for example `types: ['pin']`, or leave `types` out to get all events",
    })
  for (const type of wanted.map(String)) {
    if (known.includes(type)) continue
    const [nearest] = known.toSorted((a, b) => editDistance(a, type) - editDistance(b, type))
    const guess = editDistance(nearest!, type) <= 2 ? `did you mean ${nearest}? ` : ''
    throw new CodedError('E_INVALID_INPUT', `there is no event of the type ${type}`, {
      hint: `${guess}the types are ${known.toSorted().join(', ')}`,
    })
  }
}
