import { base64 } from 'multiformats/bases/base64'
import type { RosterEntry } from '../../../../consensus/cell-state/index.ts'
import { certificateCodec, type Certificate } from '../../../../protocols/admission/index.ts'
import type { Entry } from './learned-entries.ts'

export function signatureOf({ signature }: Certificate): string {
  return base64.baseEncode(signature)
}

/** Reduces an entry to what admission needs. @throws {CodedError} E_FRAME_… if its certificate is malformed */
export function entryOf({ role, rights, status, since, certificate }: RosterEntry): Entry {
  const signature = certificate && signatureOf(certificateCodec.decode(certificate))
  return { role, rights, status, since, ...(signature !== undefined && { signature }) }
}
