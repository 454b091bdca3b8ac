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
  hasSeries?: true
}

/** Takes the readings of one signal of this node. */
export interface Recorder {
  /** Call this before each reading of a series. @returns why the series is refused */
  admit(series: string): string | undefined
  /** @param isUntimed - the time is that of the reading's arrival */
  add(timeUs: number, value: number, isUntimed?: boolean, series?: string): void
  /** Resolves when all readings that were added are durable. @throws {CodedError} E_READINGS_FULL, E_DISK_FULL */
  sync(): Promise<void>
  /** Hands in the backlog and the terms. If that fails, the site tries again by itself. */
  drain(): Promise<void>
}

export interface Recording {
  /** @param isUtc - the sensor takes its times from GNSS or PTP */
  keep(terms: Terms, isUtc?: boolean): Promise<Recorder>
  /** Gives a longer time to what the cell holds of a signal of this node. @returns the number of segments */
  lengthen(name: string, keepS: number, signal: AbortSignal): Promise<number>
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
      span: {
        from: number | undefined
        to: number | undefined
        reference: string | undefined
        where: Record<string, string> | undefined
      },
    ): Promise<{ document: object; text(width: number | undefined): string }>
  }
}
