import type { CodedError } from '../../../protocols/shared/errors.ts'
import type { MeshTime } from '../../host/mesh-time.ts'
import type { KernelSource } from '../kernels.ts'

/** What an ingest says while it runs. Bad samples come one by one: a listener that logs them limits itself. */
export type IngestEvent =
  | { readonly type: 'loop'; readonly pass: number; readonly time: number }
  | { readonly type: 'bad-sample'; readonly line: number; readonly error: CodedError }
  /** how the input is written, for people: once the first reading is there, and again when more is known at the end */
  | { readonly type: 'input'; readonly text: string }
  /** what people should know of the input */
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
  /** characters of stdin to read ahead until it is clear how it is written; default none, for a stream that may be slow */
  readonly ahead?: number | undefined
  /** told of each row that has a time how long after the one before it is, seconds; what it throws ends the stream */
  readonly onElapsed?: ((elapsed: number) => void) | undefined
  /** what works out large batches; default kernels of its own, which warn on the console when wasm fails */
  readonly kernels?: KernelSource
}
