import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { bearerOf, type Admit } from '../../base/http/caller.ts'
import type { Tokens } from './types.ts'

/** Every Biscuit is longer than this, and the node's other secrets are shorter. */
const MIN_TOKEN_CHARS = 150

/** Every node runs this authenticator. It loads the feature when the first capability token arrives. */
export function admitTokens(load: () => Promise<Tokens>): Admit {
  let loaded: Tokens | undefined
  const first = async (token: string) => {
    loaded = await load().catch((error: unknown) => {
      if (codeOf(error) !== 'E_NOT_IN_ROLE') throw error
      throw new CodedError('E_UNAUTHORIZED', 'this node is not a full node, so it cannot check capability tokens', {
        hint: 'call a full node of the token’s cell with --api URL (`kairos peers` shows the roles), or use this node’s own api.token',
      })
    })
    return loaded.authenticate(token)
  }
  return ({ headers: { authorization } }) => {
    if (authorization === undefined || authorization.length < MIN_TOKEN_CHARS) return undefined
    const token = bearerOf(authorization)
    if (token === undefined || token.length < MIN_TOKEN_CHARS) return undefined
    return loaded === undefined ? first(token) : loaded.authenticate(token)
  }
}
