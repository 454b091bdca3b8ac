import type { UntimedEntry } from './entries.ts'

/*
 * Released witnesses and verifiers check an entry against a strict schema, so a call cannot get new fields. The caller
 * is therefore appended to `subject`, and a method other than GET and POST is put before `path`.
 */

const CALLER_SUFFIX = / ?\[caller ([^[\]]+)\]$/
const MAX_CALLER_CHARS = 128
const MAX_PATH_CHARS = 128

interface RecordedCall {
  method: string
  path: string
  caller: string
  subject: string | null
  outcome: string
}

export function callEntry({ method, path, caller, subject, outcome }: RecordedCall): UntimedEntry {
  // Without brackets, a name cannot pass for another caller's suffix.
  const name = caller.replace(/[[\]]/g, '_').slice(0, MAX_CALLER_CHARS).toWellFormed() || '_'
  return {
    kind: 'call',
    path: (method === 'GET' || method === 'POST' ? path : `${method} ${path}`).slice(0, MAX_PATH_CHARS),
    subject: `${subject === null ? '' : `${subject} `}[caller ${name}]`,
    outcome,
  }
}

/** Splits the stored `subject` of a call. Entries of earlier releases have no caller. */
export function splitSubject(stored: string | null): { subject: string | null; caller?: string } {
  const found = CALLER_SUFFIX.exec(stored ?? '')
  return found === null
    ? { subject: stored }
    : { subject: found.input.slice(0, found.index) || null, caller: found[1]! }
}
