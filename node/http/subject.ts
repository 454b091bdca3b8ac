import type { Route } from './route.ts'

/**
 * The parameters that name what a call changes. The first group of which a route has a parameter counts. None of them is
 * a secret.
 */
const GROUPS = [
  ['path'],
  ['name', 'cid'],
  ['from', 'to'],
  ['peer'],
  ['member'],
  ['motion'],
  ['address'],
  ['change'],
  ['checkpoint'],
  ['without', 'accept'],
  ['component', 'level'],
  ['role', 'cell'],
  ['right'],
]
const MAX_CHARS = 256

/** The parameters that the journal notes as the subject of a call to this route. */
export function subjectParameters({ subject, params }: Route): readonly string[] {
  return (
    subject ??
    GROUPS.map((group) => group.filter((name) => name in params.shape)).find(({ length }) => length > 0) ??
    []
  )
}

/**
 * What a call was about: what its parameters name, and the CID that it made, if it made one.
 *
 * @param made - the `cid` of the answer, or of its last row that has one
 */
export function subjectOf(route: Route, params: Record<string, unknown>, made: string | undefined): string | null {
  const names = subjectParameters(route)
  const isMade = made !== undefined && (names.length === 0 || !route.accepts.includes('application/json'))
  const values = isMade ? [made] : names.map((name) => params[name]).filter((value) => value !== undefined)
  const text = values.map((value) => (typeof value === 'string' ? value : JSON.stringify(value))).join(' ')
  return text === '' ? null : text.slice(0, MAX_CHARS).toWellFormed()
}

/** @returns the CID that a document or a row of an answer names */
export function cidIn(answer: unknown): string | undefined {
  const cid = (answer as { cid?: unknown } | null | undefined)?.cid
  return typeof cid === 'string' ? cid : undefined
}
