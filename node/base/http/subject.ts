import { pathParameters } from './path-template.ts'
import type { Route } from './route.ts'

/** The usual names of parameters that say what a call changes. The first group that a route uses applies. */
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

/** The parameters that the journal records as the subject of a call to this route. */
export function subjectParameters({ subject, params, path }: Route): readonly string[] {
  const inPath = pathParameters(path)
  return (
    subject ??
    (inPath.length > 0 ? inPath : undefined) ??
    GROUPS.map((group) => group.filter((name) => name in params.shape)).find(({ length }) => length > 0) ??
    []
  )
}

/**
 * Returns what a call was about: the values of its subject parameters, or the CID that it created.
 *
 * @param created - the `cid` of the answer, or of its last row that has one
 */
export function subjectOf(route: Route, params: Record<string, unknown>, created: string | undefined): string | null {
  const names = subjectParameters(route)
  const isCreation = created !== undefined && (names.length === 0 || !route.accepts.includes('application/json'))
  const values = isCreation ? [created] : names.map((name) => params[name]).filter((value) => value != null)
  const text = values.map((value) => (typeof value === 'string' ? value : JSON.stringify(value))).join(' ')
  return text === '' ? null : text.slice(0, MAX_CHARS).toWellFormed()
}

/** @returns the CID that a document or a row of an answer names */
export function cidIn(answer: unknown): string | undefined {
  const cid = (answer as { cid?: unknown } | null | undefined)?.cid
  return typeof cid === 'string' ? cid : undefined
}
