import type { Action, Advice } from './advice.ts'

/** The cases of a code that some caller tells apart. A released code cannot be split, because programs check it. */
export type ErrorCase =
  | 'broken-off'
  | 'damaged-database'
  | 'epochs-missing'
  | 'operator-exists'
  | 'operator-forgotten'
  | 'invalid-parameter'
  | 'earlier-release'
  | 'limited-node'
  | 'missing-keys'
  | 'missing-store'
  | 'no-public-address'
  | 'not-admitted'
  | 'out-of-range'
  | 'out-of-time'
  | 'overlap'
  | 'similar-name'
  | 'taken-address'
  | 'taken-port'
  | 'token-expired'
  | 'unfit-file-system'
  | 'unknown-parameter'
  | 'unknown-route'

/** What a program needs to know of an error besides its code. The API passes it on, but the protocols between peers do not. */
export interface ErrorDetails {
  kind: ErrorCase
  /** The parameter, configuration key or directory that the error is about. */
  subject?: string
  values?: string[]
}

export interface CodedErrorOptions {
  hint?: string | Advice | undefined
  details?: ErrorDetails | undefined
  cause?: unknown
}

/**
 * The base of every error of ours: branch on `code` and `details`, never on the message.
 *
 * @param code - stable, `E_` and capitals; listed with its meaning and exit code in `docs/reference/errors.md`
 * @param message - what happened and why, in a sentence for a person
 * @param options.hint - what to do next
 */
export class CodedError extends Error {
  override name = 'CodedError'
  readonly code: string
  readonly hint: string | undefined
  /** The commands that the hint names. */
  declare readonly actions?: Action[]
  declare readonly details?: ErrorDetails

  constructor(code: string, message: string, options: CodedErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.code = code
    const { hint } = options
    this.hint = typeof hint === 'object' ? hint.text : hint
    if (typeof hint === 'object' && hint.actions.length > 0) this.actions = hint.actions
    if (options.details !== undefined) this.details = options.details
  }
}

/** Returns the options of an error that suggests one of a user's names. The API withholds such a hint from tokens. */
export function suggestName(name: string): CodedErrorOptions {
  return { hint: `did you mean ${name}?`, details: { kind: 'similar-name' } }
}

export function isCase(error: unknown, kind: ErrorCase): error is CodedError & { details: ErrorDetails } {
  return error instanceof CodedError && error.details?.kind === kind
}

/** @returns the code of an error of ours or of a dependency, `E_INTERNAL` when it has none */
export function codeOf(error: unknown): string {
  if (error instanceof CodedError) return error.code
  if (error !== null && typeof error === 'object' && 'code' in error && typeof error.code === 'string')
    return error.code
  return 'E_INTERNAL'
}

/** @returns the system's words for a failed call on a file, such as "no such file or directory", or else the code */
export function plainReasonOf(error: unknown): string {
  return /^E[A-Z]+: ([^,]+)/.exec(messageOf(error))?.[1] ?? codeOf(error)
}

export function messageOf(error: unknown): string {
  // When a dial is aborted, libp2p may reject with the event instead of an error.
  if (error instanceof Event) return error.type === 'abort' ? 'the time ran out' : `the event ${error.type} ended it`
  return error instanceof Error ? error.message : String(error)
}

export function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(messageOf(error))
}

/** @returns undefined if `read` throws */
export function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
