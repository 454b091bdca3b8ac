import type { Biscuit } from '@biscuit-auth/biscuit-wasm'
import { withBiscuit } from './biscuit.ts'
import { authorityCode, invalidToken, narrowingCode, readBlocks } from './blocks.ts'
import type { Authority, Grant, Narrowing } from './blocks.ts'

const MAX_TOKEN_CHARS = 4096
const MAX_BLOCKS = 8

/**
 * Signs a token with a new key, and forgets the private half. The cell accepts only tokens whose public key it has
 * recorded, so there is no signing key that could be stolen or that members would have to share.
 *
 * @throws {CodedError} E_TOKEN_INVALID if the token would be too long
 */
export function mintToken(authority: Omit<Authority, 'key'>): { token: string; key: string } {
  return withBiscuit(({ BiscuitBuilder, KeyPair, SignatureAlgorithm }, own) => {
    const pair = own(new KeyPair(SignatureAlgorithm.Ed25519))
    const key = own(pair.getPublicKey()).toString()
    // `build` frees the builder.
    const builder = new BiscuitBuilder()
    builder.addCode(authorityCode({ ...authority, key }))
    return { token: checkLength(own(builder.build(own(pair.getPrivateKey()))).toBase64()), key }
  })
}

/** Verifies a token's signatures, but not that a cell has recorded it. @throws {CodedError} E_TOKEN_INVALID */
export function readToken(token: string): Grant {
  return withToken(token, (biscuit, key) => {
    const sources = refusingErrors(() =>
      Array.from({ length: biscuit.countBlocks() }, (_, at) => biscuit.getBlockSource(at)),
    )
    const grant = readBlocks(sources)
    // Otherwise anybody could sign a block that names a recorded key.
    if (grant.key !== `ed25519/${key}`) throw invalidToken('the token was not signed by the key that it names')
    return grant
  })
}

/** Appends a block. @throws {CodedError} E_TOKEN_INVALID */
export function narrowToken(token: string, narrowing: Narrowing): string {
  return withToken(token, (biscuit) =>
    withBiscuit(({ BlockBuilder }, own) => {
      checkBlocks(biscuit.countBlocks() + 1)
      const block = own(new BlockBuilder())
      block.addCode(narrowingCode(narrowing))
      const narrowed = refusingErrors(() => own(biscuit.appendBlock(block)), 'the token is sealed against narrowing')
      return checkLength(narrowed.toBase64())
    }),
  )
}

/** The library opens a token only with its public key, so that is found in the bytes: it is their first string. */
function withToken<T>(token: string, work: (biscuit: Biscuit, key: string) => T): T {
  const bytes = Buffer.from(/^[\w-]+={0,2}$/.test(checkLength(token)) ? token : '', 'base64url')
  const [, key] = /ed25519\/([0-9a-f]{64})/.exec(bytes.toString('latin1')) ?? []
  if (key === undefined) throw invalidToken('the text is not a capability token')
  return withBiscuit(({ Biscuit, PublicKey, SignatureAlgorithm }, own) => {
    const biscuit = refusingErrors(() =>
      own(Biscuit.fromBytes(bytes, own(PublicKey.fromString(key, SignatureAlgorithm.Ed25519)))),
    )
    checkBlocks(biscuit.countBlocks())
    return work(biscuit, key)
  })
}

function refusingErrors<T>(work: () => T, message = 'the token is incomplete or was changed'): T {
  try {
    return work()
  } catch {
    throw invalidToken(message)
  }
}

function checkLength(token: string): string {
  if (token.length <= MAX_TOKEN_CHARS) return token
  const message = `a token of ${token.length} characters is longer than the limit of ${MAX_TOKEN_CHARS}`
  throw invalidToken(message, 'use fewer rights or shorter prefixes')
}

function checkBlocks(count: number): void {
  if (count <= MAX_BLOCKS) return
  const message = `a token of ${count} blocks has more than the limit of ${MAX_BLOCKS}`
  throw invalidToken(message, 'each narrowing adds a block; narrow an earlier token instead')
}
