import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { bearerOf, type Admit, type Credentials } from '../../../base/http/caller.ts'
import type { Tokens } from './types.ts'

/** Every Biscuit is longer than this, and the node's other secrets are shorter. */
const MIN_TOKEN_CHARS = 150

const certificates = new WeakMap<Socket, X509Certificate | undefined>()

/** Every node runs this authenticator. It loads the feature when the first capability token or certificate arrives. */
export function admitTokens(load: () => Promise<Tokens>): Admit {
  let loaded: Tokens | undefined
  const first = async (proof: string | X509Certificate) => {
    loaded = await load().catch((error: unknown) => {
      if (codeOf(error) !== 'E_NOT_IN_ROLE') throw error
      throw new CodedError(
        'E_UNAUTHORIZED',
        'this node is neither a full nor a light node, so it cannot check capability tokens',
        {
          hint: `call a full node of the token’s cell with --api URL (${kairos('peers')} shows the roles), or use this node’s own api.token`,
        },
      )
    })
    return loaded.authenticate(proof)
  }
  return (credentials) => {
    const proof = proofIn(credentials)
    if (proof === undefined) return undefined
    return loaded === undefined ? first(proof) : loaded.authenticate(proof)
  }
}

/** Returns the certificate whose key the client of a connection has proved to hold. */
export function clientCertificateOf(socket: Socket): X509Certificate | undefined {
  if (!('encrypted' in socket)) return undefined
  return certificates.getOrInsertComputed(socket, () => (socket as TLSSocket).getPeerX509Certificate())
}

/** A browser presents its certificate for the pages of every site. It sends no `Origin` for their images and links. */
function isFromWebPage({ origin, 'sec-fetch-site': site = 'none' }: Credentials['headers']): boolean {
  return origin !== undefined || (site !== 'none' && site !== 'same-origin')
}

function proofIn({ headers, socket }: Credentials): string | X509Certificate | undefined {
  const { authorization } = headers
  if (authorization === undefined) return isFromWebPage(headers) ? undefined : socket && clientCertificateOf(socket)
  if (authorization.length < MIN_TOKEN_CHARS) return undefined
  const token = bearerOf(authorization)
  return token === undefined || token.length < MIN_TOKEN_CHARS ? undefined : token
}
