import { cycleOf, type Breath } from './breath.ts'

/** The start of one part of a breath. Times are in ms of `performance.now()`. */
export interface Cue {
  /** The index of the part in the breath. */
  part: number
  atMs: number
  /** When the next part begins. */
  untilMs: number
}

/**
 * Lists the cues that begin after one time, up to and including another. They are computed from the pacer's start
 * alone, so a late timer never delays the cues that follow.
 */
export function cuesBetween(breath: Breath, sinceMs: number, fromMs: number, toMs: number): Cue[] {
  const cycleMs = 1000 * cycleOf(breath)
  const cues: Cue[] = []
  for (let count = Math.floor((fromMs - sinceMs) / cycleMs); sinceMs + count * cycleMs <= toMs; count++) {
    let atMs = sinceMs + count * cycleMs
    for (const [part, seconds] of breath.entries()) {
      const untilMs = atMs + 1000 * seconds
      if (seconds > 0 && atMs > fromMs && atMs <= toMs) cues.push({ part, atMs, untilMs })
      atMs = untilMs
    }
  }
  return cues
}

/** Something that speaks. */
export interface Speaker {
  /** Is called a few seconds ahead of the cue. */
  schedule(cue: Cue): void
  /** Resolves when the sentence has been spoken, or `hush` was called. */
  read(sentence: string, language: string | undefined): Promise<void>
  /** Ends what is being spoken, and forgets what is scheduled. */
  hush(): void
  close(): void
}
