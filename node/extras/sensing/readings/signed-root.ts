import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { verify } from '../../../../protocols/shared/signature.ts'
import { bodyOf, ROOT_DOMAIN, rootCodec, type Root } from './format/root.ts'

/**
 * Decodes a root, and checks that its site has signed it for this cell.
 *
 * @param mesh - undefined allows any mesh
 * @throws {CodedError} E_READINGS_INVALID
 */
export function checkedRoot(bytes: Uint8Array, mesh: string | undefined, cell: string): Root {
  try {
    const root = rootCodec.decode(bytes)
    if (root.mesh !== (mesh ?? root.mesh) || root.cell !== cell) throw new Error('it belongs to another mesh or cell')
    if (!verify(root.key, ROOT_DOMAIN, bodyOf(root), root.signature) || peerIdOf(root.key) !== root.site)
      throw new Error('its site has not signed it')
    return root
  } catch (cause) {
    throw new CodedError('E_READINGS_INVALID', `a root of readings is not valid: ${messageOf(cause)}`, { cause })
  }
}
