/**
 * The faults of the product that are not fixed yet. A search counts them and does not fail for them. Each has a story in
 * `test/world/known`, and a test fails when that story passes. Then delete the entry, and move the story to `stories`.
 */

interface KnownFailure {
  area: 'membership' | 'disks' | 'readings'
  check: RegExp
  detail?: RegExp
  /** What the transcript must show, so that the entry hides as few other faults as it can. */
  after?: RegExp
}

export const KNOWN_FAILURES: Record<string, KnownFailure> = {
  'backup-with-revoked-key': {
    area: 'membership',
    check: /^the advice does not mend/,
    detail: /E_CERT_REVOKED/,
    after: /# (\S+) makes a backup.*(member (replace|rm)|--stolen|--lost) <?\1\b.*(restore|--backup) backup-/s,
  },
  'surviving-sleeper-refused': {
    area: 'membership',
    check: /^the advice does not mend/,
    detail: /^(\S+) record generation: .*^\1 peers: [^\n]*E_CERT_REVOKED/ms,
    after: /member replace.* Start a new generation/s,
  },
  'failed-successor': {
    area: 'membership',
    check: /^a cell needs a new generation without an accident/,
    after: /is replaced by (\w+).*# \1 is lost/s,
  },
  'stale-recovery-wins': { area: 'membership', check: /^a recovery drops a write that has survived/ },
  'sleepers-refuse-successor': {
    area: 'membership',
    check: /^the advice splits a cell that works/,
    detail: /and the sleeper/,
  },
  'failing-holder-stays': {
    area: 'disks',
    check: /^a pin lacks copies beside sound members/,
    after: /finds its [\w ]+ (full|read-only|unreadable)/,
  },
  'doctor-counts-allocations': { area: 'disks', check: /^doctor overlooks an only copy/ },
  'unreadable-block': { area: 'disks', check: /^a file cannot be read beside a whole copy/, detail: /EIO/ },
  'query-lists-missing-block': { area: 'disks', check: /^query lists a block whose file is gone/ },
  'erasure-takes-later-reading': { area: 'readings', check: /^an erasure takes a later reading/ },
}

export function findKnownFailure(check: string, detail: string, transcript: string[]): string | undefined {
  const fits = (known: KnownFailure): boolean =>
    known.check.test(check) &&
    (known.detail?.test(detail) ?? true) &&
    (known.after?.test(transcript.join('\n')) ?? true)
  return Object.keys(KNOWN_FAILURES).find((name) => fits(KNOWN_FAILURES[name]))
}
