import type { PeerId } from '@libp2p/interface'
import { peerIdFromCID, peerIdFromString } from '@libp2p/peer-id'
import { base36 } from 'multiformats/bases/base36'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { parseCid } from '../../../../protocols/shared/content-path.ts'

/** An IPNS name is the hash of a key, or a short key itself: a peer id, spelled `k51…`. */
export function addressOf(key: PeerId): string {
  return key.toCID().toString(base36)
}

/**
 * @param text - `k51…`, or an older spelling: `12D3…`, `Qm…`, `bafz…`
 * @throws {CodedError} E_CID_INVALID
 */
export function keyIn(text: string): PeerId {
  try {
    const key = /^[1Q]/.test(text) ? peerIdFromString(text) : peerIdFromCID(parseCid(text))
    if (key.type !== 'url') return key
  } catch {
    // Refused below.
  }
  const isDomain = /^[\w-]+(\.[\w-]+)+\.?$/.test(text)
  throw new CodedError('E_CID_INVALID', `/ipns/${text} is not a key`, {
    hint: isDomain
      ? 'only the gateway and `ipfs name resolve` follow DNSLink: give the /ipns/k51… or /ipfs/… that the domain points to (`dig +short txt _dnslink.…`)'
      : 'an IPNS name looks like /ipns/k51…',
  })
}

/** The short form could also name a cell called ipns, so it is accepted only if a key follows. */
const PATH = /^\s*@?(?:\/ipns\/|ipns:\/\/|ipns\/(?=k[0-9a-z]{50}))(.*)$/s

/** @returns the parts of `/ipns/KEY[/path]`, `ipns://KEY[/path]` or `ipns/KEY`; undefined for any other text */
export function ipnsPath(text: string): [key: string, ...path: string[]] | undefined {
  const [, path] = PATH.exec(text) ?? []
  if (path === undefined) return undefined
  const [key = '', ...rest] = path.split('/')
  return [key.trimEnd(), ...rest]
}

/** How a name that a pin follows is typed: the cell keeps that of an IPNS name without its first letter. */
export function typedName(followed: string): string {
  return ipnsPath(followed) === undefined ? followed : `/${followed}`
}
