/**
 * The faults of the product that are not fixed yet. A search counts them and does not fail for them. Each has a story in
 * `test/world/known`, and a test fails when that story passes. Then delete the entry, and move the story to `stories`.
 */

interface KnownFailure {
  area: 'folders' | 'hosting' | 'membership'
  check: RegExp
  detail?: RegExp
  /** What the transcript must show, so that the entry hides as few other faults as it can. */
  after?: RegExp
  /** As `after`, for the part since the checks last passed. */
  recently?: RegExp
}

export const KNOWN_FAILURES: Record<string, KnownFailure> = {}

export function findKnownFailure(
  check: string,
  detail: string,
  transcript: string[],
  roundStart: number,
): string | undefined {
  const fits = (known: KnownFailure): boolean =>
    known.check.test(check) &&
    (known.detail?.test(detail) ?? true) &&
    (known.recently?.test(transcript.slice(roundStart).join('\n')) ?? true) &&
    (known.after?.test(transcript.join('\n')) ?? true)
  return Object.keys(KNOWN_FAILURES).find((name) => fits(KNOWN_FAILURES[name]))
}
