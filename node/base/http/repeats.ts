import { CodedError } from '../../../protocols/shared/errors.ts'

/** The name may be a caller's long or broken text. */
export function repeatError(name: string): CodedError {
  return new CodedError('E_PARAMETER', `${name.slice(0, 64).toWellFormed()}: give it only once`)
}

/** @param value - what `json` was parsed to @throws {CodedError} E_PARAMETER */
export function refuseRepeatedKey(json: string, value: unknown): void {
  const key = findRepeatedKey(json, value)
  if (key !== undefined) throw repeatError(key)
}

/** Finds a key that one object has twice, which `JSON.parse` accepts. @param value - what `json` was parsed to */
export function findRepeatedKey(json: string, value: unknown): string | undefined {
  // Each key in the text has its own colon, so none was lost if the value has as many.
  if (countColons(json) === countKeys(value)) return undefined
  const objects: Set<string>[] = []
  const marks = /["{}:]/g
  let [start, end] = [0, 0]
  while (marks.test(json)) {
    const mark = json[marks.lastIndex - 1]
    if (mark === '{') objects.push(new Set())
    else if (mark === '}') objects.pop()
    else if (mark === '"') {
      start = marks.lastIndex
      end = findClosingQuote(json, start)
      marks.lastIndex = end + 1
    } else {
      const [keys, text] = [objects.at(-1)!, json.slice(start, end)]
      const key = text.includes('\\') ? (JSON.parse(`"${text}"`) as string) : text
      if (keys.has(key)) return key
      keys.add(key)
    }
  }
  return undefined
}

function countColons(json: string): number {
  let count = 0
  for (let at = json.indexOf(':'); at !== -1; at = json.indexOf(':', at + 1)) count++
  return count
}

/** It does not recurse, because the depth has not been checked yet. */
function countKeys(value: unknown): number {
  let count = 0
  for (const open = [value]; open.length > 0;) {
    const next = open.pop()
    if (typeof next !== 'object' || next === null) continue
    const members: unknown[] = Array.isArray(next) ? next : Object.values(next)
    if (members !== next) count += members.length
    for (const member of members) if (typeof member === 'object') open.push(member)
  }
  return count
}

function findClosingQuote(json: string, from: number): number {
  for (let at = json.indexOf('"', from); ; at = json.indexOf('"', at + 1)) {
    let slashes = 0
    while (json[at - 1 - slashes] === '\\') slashes++
    if (slashes % 2 === 0) return at
  }
}
