import { CodedError } from '../../../protocols/shared/errors.ts'

/** The name may be a caller's long or broken text. */
export function repeatError(name: string): CodedError {
  return new CodedError('E_PARAMETER', `${name.slice(0, 64).toWellFormed()}: give it only once`)
}

/** @param json - must be valid @throws {CodedError} E_PARAMETER */
export function refuseRepeatedKey(json: string): void {
  const key = findRepeatedKey(json)
  if (key !== undefined) throw repeatError(key)
}

/** Finds a key that one object has twice, which `JSON.parse` accepts. @param json - must be valid */
export function findRepeatedKey(json: string): string | undefined {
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

function findClosingQuote(json: string, from: number): number {
  for (let at = json.indexOf('"', from); ; at = json.indexOf('"', at + 1)) {
    let slashes = 0
    while (json[at - 1 - slashes] === '\\') slashes++
    if (slashes % 2 === 0) return at
  }
}
