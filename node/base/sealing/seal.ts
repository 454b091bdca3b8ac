// Seals the seed of the node key, and opens it again. A TPM cannot sign with ed25519, so the key is used in memory.
import { randomBytes, scrypt } from 'node:crypto'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { guard } from '../storage/key-file.ts'
import { isRefusal, REASONS, withTpm, type Tpm } from '../tpm/tpm.ts'
import { decrypt, encrypt, seedOf } from './cipher.ts'
import { createCounter } from './counter.ts'
import type { AskPassphrase } from './node-key.ts'
import { WAY_BACK, type PassphraseSeal, type Seal, type TpmSeal } from './seal-file.ts'

/** Each guess takes 128 MiB of memory. */
const SCRYPT = { N: 2 ** 17, r: 8, p: 1, maxmem: 2 ** 28 }
/**
 * The TPM derives the same parent each time. A TPM counts a power cut as a failed guess at every key without `noda` that
 * was in use, and would lock the node out after a few.
 */
const PARENT =
  'createprimary -C o -G ecc256:aes128cfb -c parent -a fixedtpm|fixedparent|sensitivedataorigin|userwithauth|restricted|decrypt|noda'

export async function sealWithPassphrase(key: Ed25519PrivateKey, passphrase: string): Promise<PassphraseSeal> {
  const [peerId, salt] = [key.publicKey.toString(), randomBytes(16).toString('base64')]
  const box = encrypt(await stretch(passphrase, salt), peerId, seedOf(key)).toString('base64')
  return { version: 1, peerId, with: 'passphrase', salt, box }
}

/** The TPM will release the key only while these PCRs have their present values. */
export function sealWithTpm(key: Ed25519PrivateKey, name: string, pcrs: number[]): Promise<TpmSeal> {
  return withTpm(name, async (tpm) => {
    await tpm.run(PARENT)
    await tpm.run(`createpolicy --policy-pcr -l sha256:${pcrs.join(',')} -L policy`)
    await tpm.flush('-l')
    // The sessions are salted with the parent, so the seed crosses the bus encrypted.
    await tpm.inSession('--hmac-session -c parent', () =>
      tpm.run(
        'create -C parent -S session -L policy -a fixedtpm|fixedparent|noda -i - -u public -r private',
        seedOf(key),
      ),
    )
    const text = async (file: string) => (await tpm.read(file)).toString('base64')
    const object = { pcrs, public: await text('public'), private: await text('private') }
    // A seal that does not open must show now, while the key is still on the disk.
    if (!(await unsealSeed(tpm, object)).equals(seedOf(key))) throw stillSealed('the TPM returned a different key')
    const counter = await createCounter(tpm, key)
    return { version: 1, peerId: key.publicKey.toString(), with: 'tpm', tpm: name, ...object, counter }
  })
}

/** @throws {CodedError} E_KEY_SEALED, E_TPM_UNAVAILABLE */
export async function openSeal(seal: Seal, passphrase?: AskPassphrase): Promise<Ed25519PrivateKey> {
  const seed = await (seal.with === 'tpm' ? seedFromTpm(seal) : seedFromPassphrase(seal, passphrase))
  const key = guard(await generateKeyPairFromSeed('Ed25519', Uint8Array.from(seed)))
  if (key.publicKey.toString() === seal.peerId) return key
  throw stillSealed(`the sealed key is not the key of ${seal.peerId}`)
}

async function seedFromPassphrase({ salt, box, peerId }: PassphraseSeal, ask?: AskPassphrase): Promise<Buffer> {
  if (ask === undefined) throw stillSealed('the node key needs a passphrase', 'give `startNode` a `passphrase`')
  const seed = decrypt(await stretch(await ask(), salt), peerId, Buffer.from(box, 'base64'))
  if (seed === undefined) throw stillSealed('the passphrase does not open the node key', 'try again')
  return seed
}

async function seedFromTpm(seal: TpmSeal): Promise<Buffer> {
  try {
    return await withTpm(seal.tpm, async (tpm) => {
      await tpm.run(PARENT)
      return unsealSeed(tpm, seal)
    })
  } catch (error) {
    if (isRefusal(error, REASONS.policyFailed))
      throw stillSealed(
        `the TPM refuses to unseal the node key, because PCR ${seal.pcrs.join(',')} has changed since the key was sealed`,
        'if you have not changed the firmware or the boot chain, find out who has',
      )
    if (isRefusal(error))
      throw stillSealed(`another TPM has sealed the node key, or this TPM was cleared (${error.message})`)
    if (!(error instanceof CodedError)) throw error
    throw new CodedError(error.code, `the node key is sealed, and ${error.message}`, {
      hint: `${error.hint}. If the TPM is lost, ${WAY_BACK}`,
      cause: error.cause,
    })
  }
}

async function unsealSeed(tpm: Tpm, object: Pick<TpmSeal, 'public' | 'private' | 'pcrs'>): Promise<Buffer> {
  for (const half of ['public', 'private'] as const) await tpm.write(half, Buffer.from(object[half], 'base64'))
  await tpm.run('load -C parent -u public -r private -c sealed')
  return tpm.inSession('--policy-session -c parent', async () => {
    await tpm.run(`policypcr -S session -l sha256:${object.pcrs.join(',')}`)
    return tpm.run('unseal -c sealed -p session:session')
  })
}

function stretch(passphrase: string, salt: string): Promise<Buffer> {
  return new Promise((resolve, reject) =>
    scrypt(passphrase.normalize('NFKC'), salt, 32, SCRYPT, (error, key) => (error ? reject(error) : resolve(key))),
  )
}

function stillSealed(message: string, first?: string): CodedError {
  return new CodedError('E_KEY_SEALED', message, { hint: first ? `${first}. Otherwise ${WAY_BACK}` : WAY_BACK })
}
