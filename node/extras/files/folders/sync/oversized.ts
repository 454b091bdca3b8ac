/** Decides which uploads have no room, so that they are neither read nor put into a commit with others. */
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { humanSize } from '../../../../base/cli/text.ts'
import type { Room } from './ports.ts'

/** Reading a smaller file again costs little, and leaving it out frees little. */
export const LARGE_BYTES = 1_048_576
/** Encryption adds a header to each piece, and the listing gets a line. */
const OVERHEAD = { bytes: 512, share: 0.001 }
const RETRY_MS = 3_600_000
const REMEDY = `raise content.quota_bytes there, run ${kairos('folder prune', '"')}, or ignore the file`

export interface Upload {
  path: string
  hash: string
  size: number
  /** What it adds to the store at least. An edit may add more. */
  newBytes: number
}

interface Failure {
  hash: string
  reason: string
  freeBytes: number
  atMs: number
  /** The file seemed to fit, so another upload may have taken its room. It gets one more try. */
  isUncertain: boolean
  hadRoom: boolean
}

const leastOf = ({ own, home }: Room): number => Math.min(own.freeBytes, home.freeBytes)

export class Oversized {
  readonly #failures = new Map<string, Failure>()

  /** The smallest uploads get the room first. @returns the reason for each that has to wait, by its path */
  among(uploads: readonly Upload[], room: Room, nowMs: number): Map<string, string> {
    const waiting = new Map<string, string>()
    const hashes = new Map(uploads.map(({ path, hash }) => [path, hash]))
    for (const [path, { hash }] of this.#failures) if (hashes.get(path) !== hash) this.#failures.delete(path)
    let takenBytes = 0
    for (const { path, newBytes } of uploads.toSorted((a, b) => a.newBytes - b.newBytes)) {
      const bytes = newBytes === 0 ? 0 : Math.ceil(newBytes * (1 + OVERHEAD.share)) + OVERHEAD.bytes
      const home = { ...room.home, freeBytes: room.home.freeBytes - takenBytes }
      const full = [home, room.own].find(({ freeBytes }) => freeBytes < bytes)
      const reason = full
        ? `it needs ${humanSize(bytes)}, but the store of ${full.node} has ${humanSize(full.freeBytes)} left; ${REMEDY}`
        : this.#lastingFailure(path, room, nowMs)
      if (reason === undefined) takenBytes += bytes
      else waiting.set(path, reason)
    }
    return waiting
  }

  /** Notes that a store has refused an upload. It is tried again when it changes, when there is more room, or after an hour. */
  refused(
    { path, hash, size }: Omit<Upload, 'newBytes'>,
    room: Room,
    why: { by: keyof Room; reason: string; atMs: number },
  ): void {
    if (size < LARGE_BYTES) return
    const freeBytes = leastOf(room)
    const { by, reason, atMs } = why
    const hadRoom = by === 'own' && size <= freeBytes
    this.#failures.set(path, {
      hash,
      reason,
      freeBytes,
      atMs,
      hadRoom,
      isUncertain: hadRoom && !this.#failures.has(path),
    })
  }

  /** A commit frees the room that its uploads took on this device. */
  committed(): void {
    for (const [path, { hadRoom }] of this.#failures) if (hadRoom) this.#failures.delete(path)
  }

  forget(): void {
    this.#failures.clear()
  }

  #lastingFailure(path: string, room: Room, nowMs: number): string | undefined {
    const failure = this.#failures.get(path)
    if (failure === undefined || failure.isUncertain || Math.abs(nowMs - failure.atMs) > RETRY_MS) return undefined
    return leastOf(room) <= failure.freeBytes + LARGE_BYTES ? failure.reason : undefined
  }
}
