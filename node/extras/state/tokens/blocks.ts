import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { ACTION_PATTERN, intersect, MAX_RIGHTS, type Right } from '../../../base/http/right-list.ts'

/*
 * The node runs no Datalog, because a time limit cannot interrupt a rule. It reads the blocks of a token in the closed
 * grammar of this file (docs/extras/access.md, "Format") and refuses anything else. Prefixes are written as bytes, because the
 * library does not escape quotes when it prints a string.
 */

export interface Authority {
  /** The public key that signed the first block, as `ed25519/HEX`. */
  key: string
  id: string
  subject: string
  rights: readonly Right[]
  /** Unix milliseconds, in whole seconds. */
  expires: number
}

export interface Narrowing {
  only?: readonly Right[] | undefined
  expires?: number | undefined
}

/** What a token allows after all of its blocks are applied. */
export interface Grant extends Authority {
  /** The rights of the first block. */
  issued: readonly Right[]
  isNarrowed: boolean
}

const KEY = /^key\("(ed25519\/[0-9a-f]{64})"\);$/
const TOKEN = /^token\("([0-9a-f]{16})", "([a-z0-9][a-z0-9._-]{0,63})"\);$/
const RIGHT = new RegExp(`^(right|only)\\("(${ACTION_PATTERN})"(?:, hex:((?:[0-9a-f]{2})+))?\\);$`)
const EXPIRY = /^check if time\(\$(\w+)\), \$\1 <=? (\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ);$/
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

export function authorityCode({ key, id, subject, rights, expires }: Authority): string {
  const facts = rights.map((right) => factOf('right', right))
  return [`key("${key}");`, `token("${id}", "${subject}");`, ...facts, expiryOf(expires)].join('\n')
}

export function narrowingCode({ only = [], expires }: Narrowing): string {
  const facts = only.map((right) => factOf('only', right))
  return [...facts, ...(expires === undefined ? [] : [expiryOf(expires)])].join('\n')
}

/** @param sources - the blocks as the library prints them @throws {CodedError} E_TOKEN_INVALID */
export function readBlocks([first = '', ...later]: readonly string[]): Grant {
  const [keyLine = '', tokenLine = '', ...rest] = linesOf(first)
  const [, key] = KEY.exec(keyLine) ?? []
  const [, id, subject] = TOKEN.exec(tokenLine) ?? []
  if (key === undefined || id === undefined || subject === undefined) throw outsideGrammar(1)
  const { rights: issued, expires } = readLimits(rest, 'right', 1)
  if (expires === Infinity) throw outsideGrammar(1)
  const grant = { key, id, subject, issued, rights: issued, expires, isNarrowed: later.length > 0 }
  for (const [at, source] of later.entries()) {
    const limits = readLimits(linesOf(source), 'only', at + 2)
    if (limits.rights.length > 0) grant.rights = intersect(grant.rights, limits.rights)
    grant.expires = Math.min(grant.expires, limits.expires)
  }
  return grant
}

export function invalidToken(message: string, hint = `copy the whole token as ${kairos('token create')} printed it`) {
  return new CodedError('E_TOKEN_INVALID', message, { hint })
}

function readLimits(lines: readonly string[], fact: string, block: number): { rights: Right[]; expires: number } {
  const limits = { rights: [] as Right[], expires: Infinity }
  for (const line of lines) {
    const [, name, action, hex = ''] = RIGHT.exec(line) ?? []
    if (name === fact) limits.rights.push({ action: action!, prefix: textOf(hex, block) })
    // oxlint-disable-next-line kairos/no-english-match -- this is Datalog
    else limits.expires = Math.min(limits.expires, Date.parse(EXPIRY.exec(line)?.[2] ?? ''))
    if (Number.isNaN(limits.expires)) throw outsideGrammar(block)
    if (limits.rights.length > MAX_RIGHTS)
      throw invalidToken(`block ${block} of the token has more than the limit of ${MAX_RIGHTS} rights`, 'name fewer')
  }
  return limits
}

function textOf(hex: string, block: number): string {
  try {
    return UTF8.decode(Buffer.from(hex, 'hex'))
  } catch {
    throw outsideGrammar(block)
  }
}

function linesOf(source: string): string[] {
  return source.split('\n').filter((line) => line !== '')
}

function factOf(name: string, { action, prefix }: Right): string {
  return `${name}("${action}"${prefix === '' ? '' : `, hex:${Buffer.from(prefix).toString('hex')}`});`
}

function expiryOf(time: number): string {
  return `check if time($time), $time <= ${new Date(time).toISOString().slice(0, 19)}Z;`
}

function outsideGrammar(block: number): CodedError {
  const message = `block ${block} of the token holds something other than rights and an expiry`
  return invalidToken(message, `a node runs no Datalog; narrow tokens with ${kairos('token narrow')}`)
}
