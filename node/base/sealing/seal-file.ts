import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { kairos, RESTORE_KEY, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { writeFileDurable } from '../storage/files.ts'
import { SEALED_HEADER } from '../storage/key-file.ts'
import { pcrList, tpmName } from '../tpm/names.ts'

export const WAY_BACK = `${kairos('key unseal --backup FILE')} takes the key from its backup, and ${kairos('key seal')} can seal it anew from there`

const bytes = z.base64().max(2048)
const common = { version: z.literal(1), peerId: z.string().refine((id) => peerIdFromString(id).type === 'Ed25519') }

/** Each start rewrites this seal, and must keep the fields that a later release has added. */
const tpmSeal = z.looseObject({
  ...common,
  with: z.literal('tpm'),
  tpm: tpmName,
  pcrs: pcrList,
  /** The two halves of the TPM's object, which holds the key's seed. */
  public: bytes,
  private: bytes,
  /** The TPM's counter, the value that belongs to this directory, and a MAC of both under the node key. */
  counter: z.object({ index: z.int().min(0), value: z.int().min(0), mac: bytes }),
})
const passphraseSeal = z.object({ ...common, with: z.literal('passphrase'), salt: bytes, box: bytes })
const seal = z.discriminatedUnion('with', [tpmSeal, passphraseSeal])

export type TpmSeal = z.output<typeof tpmSeal>
export type PassphraseSeal = z.output<typeof passphraseSeal>
/** What a sealed key file holds. Nothing in it is secret. */
export type Seal = z.output<typeof seal>

/** @throws {CodedError} E_KEY_INVALID */
export function parseSeal(text: string, file: string): Seal {
  try {
    return seal.parse(JSON.parse(text.slice(SEALED_HEADER.length)))
  } catch (cause) {
    throw new CodedError('E_KEY_INVALID', `the sealed key in ${file} is damaged, or a later release has written it`, {
      hint: suggest`copy the file that ${kairos('key export')} wrote to its place, or run ${RESTORE_KEY}`,
      cause,
    })
  }
}

export function writeSeal(file: string, content: Seal): Promise<void> {
  return writeFileDurable(file, `${SEALED_HEADER}${JSON.stringify(content)}\n`)
}

export function sealText(content: Seal): string {
  return content.with === 'tpm' ? `the TPM ${content.tpm}, PCR ${content.pcrs.join(',')}` : 'a passphrase'
}
