import type { UntimedEntry } from './entries.ts'
import type { CallState } from './schemas.ts'

/*
 * Witnesses and verifiers check an entry against a strict schema, so a call cannot get new fields. The state
 * and the caller are therefore appended to `subject`, and a method other than GET and POST is put before `path`.
 */

const CALLER_SUFFIX = / ?\[caller ([^[\]]+)\]$/
/** No space comes before the caller here, so the subject of an earlier release cannot pass for a state. */
const STATE_SUFFIX = / ?\[(clocks|sensor) (-|\d\.\d\d) (-|\d\.\d\d) epoch (\d{1,15})\](?=\[caller [^[\]]+\]$)/
const MAX_CALLER_CHARS = 128
const MAX_PATH_CHARS = 128

interface RecordedCall {
  method: string
  path: string
  caller: string
  subject: string | null
  outcome: string
}

export function callEntry({ method, path, caller, subject, outcome }: RecordedCall, state?: CallState): UntimedEntry {
  // Without brackets, a name cannot pass for another caller's suffix.
  const name = caller.replace(/[[\]]/g, '_').slice(0, MAX_CALLER_CHARS).toWellFormed() || '_'
  const text = (tSync: number | null): string => tSync?.toFixed(2) ?? '-'
  const stated = state ? `[${state.source} ${text(state.before)} ${text(state.after)} epoch ${state.epoch}]` : ''
  return {
    kind: 'call',
    path: (method === 'GET' || method === 'POST' ? path : `${method} ${path}`).slice(0, MAX_PATH_CHARS),
    subject: `${subject === null ? '' : `${subject} `}${stated}[caller ${name}]`,
    outcome,
  }
}

/** Splits the stored `subject` of a call. Entries of earlier releases have no state, or no caller either. */
export function splitSubject(stored: string | null): { subject: string | null; caller?: string; state?: CallState } {
  const stated = STATE_SUFFIX.exec(stored ?? '')
  if (stated !== null) {
    const [before = null, after = null] = stated.slice(2, 4).map((text) => (text === '-' ? null : Number(text)))
    const state = { source: stated[1] as CallState['source'], before, after, epoch: Number(stated[4]) }
    return { ...splitSubject(stated.input.replace(STATE_SUFFIX, ' ')), state }
  }
  const found = CALLER_SUFFIX.exec(stored ?? '')
  return found === null
    ? { subject: stored }
    : { subject: found.input.slice(0, found.index) || null, caller: found[1]! }
}
