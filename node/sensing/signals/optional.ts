// What signals use of optional features. Those features implement these interfaces.
import { optionalService } from '../../base/host/feature.ts'
import type { Io } from '../../base/cli/io.ts'

/** How the readings of a signal are kept. */
interface Terms {
  signal: string
  rhythmHz: number | null
  slotS: number
  phases: boolean
  keepS: number
  hosts: string[]
}

/** Takes the readings of one signal of this node. */
export interface Recorder {
  /** @param isUntimed - the time is that of the reading's arrival */
  add(timeUs: number, value: number, isUntimed?: boolean): void
  /** Resolves when all readings that were added are durable. @throws {CodedError} E_READINGS_FULL, E_DISK_FULL */
  sync(): Promise<void>
  /** Hands in the backlog and the terms. If that fails, the site tries again by itself. */
  drain(): Promise<void>
}

export interface Recording {
  /** @param isUtc - the sensor takes its times from GNSS or PTP */
  keep(terms: Terms, isUtc?: boolean): Promise<Recorder>
  /** Hands in the backlog of every signal of this node. */
  handInAll(signal: AbortSignal): Promise<void>
  /** Ends the recording. The readings that were recorded are still handed in. */
  release(name: string): Promise<void>
  /** Removes what this cell holds of one site and signal. @returns the number of blocks @throws {CodedError} E_NOT_KEPT */
  forget(name: string, site: string, signal: AbortSignal): Promise<number>
}

export interface SlotRollups {
  /** Adds a slot of one of this node's signals. */
  take(
    signal: string,
    timeMs: number,
    slot: { re: number; im: number; value: number; least?: number; greatest?: number },
  ): void
}

export const readings = optionalService<Recording>('readings')
export const rollups = optionalService<SlotRollups>('rollups')

declare module '../../base/host/feature.ts' {
  interface Feature {
    /** Serves `signal show --from --to`. */
    comparePast?(
      io: Io,
      name: string,
      span: { from: number | undefined; to: number | undefined; reference: string | undefined },
    ): Promise<{ document: object; text(width: number | undefined): string }>
  }
}
