import { base16, base16upper } from 'multiformats/bases/base16'
import { base32upper } from 'multiformats/bases/base32'
import { base36upper } from 'multiformats/bases/base36'
import { base64, base64url } from 'multiformats/bases/base64'
import type { MultibaseDecoder } from 'multiformats/bases/interface'
import { CID } from 'multiformats/cid'
import { kairos } from './advice.ts'
import { CodedError } from './errors.ts'

export interface ContentPath {
  root: CID
  /** Names below the root, empty for the root itself. */
  segments: string[]
}

/** Bases that `CID.parse` supports only when given a decoder, keyed by their prefix. */
const OTHER_BASES: Readonly<Record<string, MultibaseDecoder<string>>> = Object.fromEntries(
  [base16, base16upper, base32upper, base36upper, base64, base64url].map((base) => [base.prefix, base.decoder]),
)

/** Reads a CID in any spelling. @throws if the text is not a CID */
export function parseCid(text: string): CID {
  const base = OTHER_BASES[text.charAt(0)]
  return base === undefined ? CID.parse(text) : CID.parse(text, base)
}

export function isCid(text: string): boolean {
  try {
    return parseCid(text).version >= 0
  } catch {
    return false
  }
}

/** @returns the CID as we spell it; any other text as it is */
export function usualCid(text: string): string {
  return isCid(text) ? parseCid(text).toString() : text
}

/** A link to a gateway: `https://HOST/ipfs/CID/…`, or `https://CID.ipfs.HOST/…`. */
const GATEWAY = /^https?:\/\/(?:[^/]+\/ipfs\/|([^./]+)\.ipfs\.[^/]+)([^?#]*)/i

/** Strips the prefix that other tools print before a CID. In links, the names are percent-encoded. */
function withoutPrefix(text: string): string {
  const [, subdomain = '', path] = GATEWAY.exec(text) ?? []
  if (path !== undefined) return unescaped(`${subdomain}${path}`)
  return /^ipfs:\/\//i.test(text)
    ? unescaped(text.replace(/^ipfs:\/\/(?:ipfs\/)?|[?#].*$/gi, ''))
    : text.replace(/^\/?ipfs\//, '')
}

export function unescaped(path: string): string {
  try {
    return decodeURIComponent(path)
  } catch {
    return path
  }
}

/**
 * Reads `CID[/a/b]`, also as `/ipfs/CID`, `ipfs://CID` and the link to a gateway.
 *
 * @throws {CodedError} E_CID_INVALID
 */
export function parsePath(text: string): ContentPath {
  // Spaces around a pasted CID mean nothing; at the end of a name in it they belong to the name.
  const [first = '', ...segments] = withoutPrefix(text.trimStart()).split('/')
  try {
    return { root: parseCid(first.trimEnd()), segments: segments.filter((segment) => segment !== '') }
  } catch (cause) {
    throw new CodedError('E_CID_INVALID', `"${first}" is not a CID`, {
      hint: `give CID or CID/path/in/it, as ${kairos('add')} and ${kairos('ls')} print them, or @NAME`,
      cause,
    })
  }
}

/**
 * Whether a text is `@NAME[/path]`, `@CELL/NAME[/path]` or `/ipns/KEY[/path]`, which can mean nothing but a name.
 */
export function isNamed(text: string): boolean {
  return /^\s*(@[^/]|@?\/ipns\/|ipns:\/\/)/i.test(text)
}

/** A name needs no `@`, so the names resolve every text that is no CID. */
export function isNameOrLabel(text: string): boolean {
  return isNamed(text) || contentPath(text) === undefined
}

/** @returns the path as `parsePath` reads it, without the parts that only a link has; undefined if it is not a path */
export function contentPath(text: string): string | undefined {
  try {
    const { root, segments } = parsePath(text)
    return text.includes('://') ? [root, ...segments].join('/') : text
  } catch {
    return undefined
  }
}

/**
 * Checks that a name is exactly one path segment. The author of a directory chooses its names: `..` or `a/../../b`
 * would write outside the place that a user named.
 *
 * @throws {CodedError} E_PATH_UNSAFE
 */
export function checkName(name: string): string {
  if (name !== '..' && name.split('\\').includes('..'))
    throw new CodedError(
      'E_PATH_UNSAFE',
      `${name} has .. next to a backslash, so it would lead out of its directory on Windows`,
      {
        hint: 'rename it, or transfer the whole tree as an archive with --car',
      },
    )
  if (name === '' || name === '.' || name === '..' || /[/\0]/.test(name)) {
    throw new CodedError('E_PATH_UNSAFE', `${JSON.stringify(name)} is not a usable file name`, {
      hint: 'fetch the other entries by their own paths, or the whole tree as an archive with --car',
    })
  }
  return name
}
