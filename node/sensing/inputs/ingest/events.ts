import type { CodedError } from '../../../../protocols/shared/errors.ts'
import type { MeshTime } from '../../../base/host/mesh-time.ts'
import type { Reading, KernelSource } from '../../phase/index.ts'

/** The events of a running ingest. Each bad sample is one event, so a listener that logs them must limit its output. */
export type IngestEvent =
  | { readonly type: 'loop'; readonly pass: number; readonly time: number }
  | { readonly type: 'bad-sample'; readonly line: number; readonly error: CodedError }
  /** Describes the input's format for users. It is sent at the first reading, and again at the end if more is known. */
  | { readonly type: 'input'; readonly text: string; readonly hasTimes?: true }
  /** A warning about the input. */
  | { readonly type: 'warning'; readonly text: string }
  /** A reading of a live stream was dropped because of its time. */
  | { readonly type: 'dropped'; readonly text: string }
  | { readonly type: 'end'; readonly readings: number }

export type OnIngestEvent = (event: IngestEvent) => void

/** Time from outside, so that a replay can be tested without waiting. */
export interface Clock {
  /** milliseconds, monotonic */
  now(): number
  /** resolves after `ms`, or at once when the signal aborts */
  sleep(ms: number, signal: AbortSignal): Promise<void>
}

/** The header of a stream, for a reader that joins the stream after it. */
export interface HeaderMemory {
  note(header: string): void
  recall(): string | undefined
}

/** What an ingest needs from outside. */
export interface IngestDeps {
  /** ends the stream, quietly */
  readonly signal: AbortSignal
  readonly onEvent?: OnIngestEvent
  readonly clock?: Clock
  /** if given, a live stream's times are converted to it */
  readonly meshTime?: MeshTime | undefined
  /** bytes of the live stream, for source `stdin`; default the process's own */
  readonly stdin?: AsyncIterable<Uint8Array>
  /** Readings that are already decoded, in place of those of the configured source. */
  readonly readings?: AsyncIterable<Reading[]>
  /** Is called with each batch of readings, before they become samples. */
  readonly onReadings?: (readings: readonly Reading[]) => void
  readonly header?: HeaderMemory | undefined
  /**
   * How many characters of stdin to read ahead to detect the format. The default is 0, because a stream may be slow.
   */
  readonly ahead?: number | undefined
  /** Called for each row that has a time, with the seconds since the previous row. If it throws, the stream ends. */
  readonly onElapsed?: ((elapsed: number) => void) | undefined
  /** Where uneven times lie close together, a block takes more readings until it spans a cycle. */
  readonly stretchesBlocks?: boolean
  /** The kernels for large batches. By default the ingest loads its own, which warn on the console when wasm fails. */
  readonly kernels?: KernelSource
}
