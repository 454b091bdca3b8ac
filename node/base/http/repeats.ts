import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Route } from './route.ts'

/** The paths of routes that delete something, besides those with the method DELETE. */
const DELETING =
  /\/(rm|remove(-site)?|delete|erase|prune|gc|compact|revoke|leave|settle|observe|relearn|reset|retention|txn|unpublish|unbind|only|recovery|chain\/recover|pins\/update|replacements|journal\/renew|(agents|collectives)\/stop)(\/|$)/

/**
 * Decides on a request in which a later value has replaced an earlier one. Released programs may rely on that.
 *
 * @returns a warning that is safe in a header
 * @throws {CodedError} E_PARAMETER if the route deletes
 */
export function checkRepeat({ method, path }: Route, name: string): string {
  const shown = encodeURIComponent(name.slice(0, 64).toWellFormed())
  const setsRetention = /\/(signals|hosting)\//.test(path) && /^(keep|retain)/.test(name)
  if (method === 'DELETE' || setsRetention || (method !== 'GET' && DELETING.test(path)))
    throw new CodedError('E_PARAMETER', `${shown}: give it only once`)
  return `${shown} is given more than once, and only the last value counts`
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
