import { CodedError } from '../../../protocols/shared/errors.ts'

/** The action of requests that scripts send out. Its prefix is a URL. */
export const FETCH = 'fetch'

function decoded(path: string, isWanted: RegExp): string {
  return path.replace(/%([\da-f]{2})/gi, (escape, hex: string) => {
    const character = String.fromCharCode(parseInt(hex, 16))
    return isWanted.test(character) ? character : escape.toUpperCase()
  })
}

/**
 * Turns a URL into the resource of a right: its origin and normalised path, ending in a slash. One such text is a prefix
 * of another only if the origins are equal and whole segments match.
 *
 * @throws {CodedError} E_INVALID_INPUT
 */
export function urlResource(text: string): string {
  const url = URL.parse(text)
  if (url === null || !/^https?:$/.test(url.protocol) || url.username !== '' || url.password !== '')
    throw new CodedError('E_INVALID_INPUT', 'fetch needs an http or https URL without a user name or password', {
      hint: 'write a URL such as https://api.example/v1/',
    })
  // Some servers decode a path before they resolve its dots, and then end the segment at one of these characters.
  if (/[/\\]\.\.([/\\;?#]|[^!-\xff]|$)/.test(decoded(decoded(url.pathname, /%/), /./s)))
    throw new CodedError('E_INVALID_INPUT', `the path of a request to ${url.origin} hides a ".." segment`)
  return `${url.origin}${decoded(url.pathname, /[\w.~-]/).replace(/\/?$/, '/')}`
}

/** @throws {CodedError} E_INVALID_INPUT unless the prefix names one origin */
export function urlPrefix(prefix: string): string {
  if (prefix !== '' && !/[*?#]/.test(prefix)) return urlResource(prefix)
  throw new CodedError('E_INVALID_INPUT', 'the right fetch needs a URL as its prefix, without a query or a wildcard', {
    hint: 'write a right such as fetch:https://api.example/v1/',
  })
}
