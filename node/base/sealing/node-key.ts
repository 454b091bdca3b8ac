// Every node loads this file. The rest of the folder loads only when a key is sealed (docs/extras/sealing.md).
import type { Ed25519PrivateKey } from '@libp2p/interface'
import type { Io } from '../cli/io.ts'
import { isSealed, loadNodeKey, parseNodeKey, readKeyFile } from '../storage/key-file.ts'
import type { Seal } from './seal-file.ts'

/** It is called only if the key is sealed with a passphrase. */
export type AskPassphrase = () => Promise<string>

/** The sublevel that lists the encrypted stores. Its prefix puts it into the same backups as those stores. */
export const SEALED_STORES = 'feature-sealed-stores'

export function passphraseFrom(io: Io): AskPassphrase {
  return async () => (await import('./passphrase.ts')).askPassphrase(io)
}

/**
 * Reads the node key, and unseals it in memory if it is sealed.
 *
 * @throws {CodedError} E_KEY_SEALED, E_TPM_UNAVAILABLE, and the errors of `loadNodeKey`
 */
export function openNodeKey(file: string, passphrase?: AskPassphrase): Promise<Ed25519PrivateKey> {
  return loadNodeKey(file, async () => (await import('./seal.ts')).openSeal((await sealOf(file))!, passphrase))
}

/** Returns the public part of the seal, or undefined for a key that is not sealed. */
export async function sealOf(file: string): Promise<Seal | undefined> {
  const text = await readKeyFile(file)
  return isSealed(text) ? (await import('./seal-file.ts')).parseSeal(text, file) : undefined
}

/** Needs neither the TPM nor the passphrase. */
export async function peerIdOfKey(file: string): Promise<string> {
  return (await sealOf(file))?.peerId ?? parseNodeKey(await readKeyFile(file), file).publicKey.toString()
}
