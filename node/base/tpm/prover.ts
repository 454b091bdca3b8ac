// What a node has its TPM do to prove itself. node/extras/mesh/attest/spec.md describes the proofs.
import { createHmac, hash } from 'node:crypto'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isRefusal, REASONS, withTpm, type Tpm } from './tpm.ts'

/** Where the TCG has manufacturers put the certificate of the RSA 2048 endorsement key. */
const CERTIFICATE_INDEX = '0x1c00002'
/** A restricted key signs only what the TPM itself has produced. The TPM derives the same key each time. */
const ATTESTATION_KEY =
  'createprimary -C e -G ecc256:ecdsa-sha256:null -c signer -a fixedtpm|fixedparent|sensitivedataorigin|userwithauth|restricted|sign|noda'
/** tpm2-tools begins a credential file with its magic number and version. */
const CREDENTIAL_HEADER = Buffer.from('badcc0de00000001', 'hex')

export interface TpmIdentity {
  /** The certificate of the endorsement key, in DER. */
  certificate: Uint8Array
  /** The attestation key, as a TPM2B_PUBLIC. */
  key: Uint8Array
}

export interface Quote {
  key: Uint8Array
  /** A TPMS_ATTEST. */
  message: Uint8Array
  signature: Uint8Array
  /** The PCRs in ascending order, 32 bytes each. */
  values: Uint8Array
}

/** The prover names itself, so a node without a TPM cannot pass on another node's answers as its own. */
export function bindingOf(peerId: string, nonce: Uint8Array): Buffer {
  return hash('sha512', Buffer.concat([Buffer.from(`kairos/attest/1 ${peerId} `), nonce]), 'buffer')
}

/** Not every TPM takes more than 32 bytes into a quote. */
export const quotedOf = (peerId: string, nonce: Uint8Array): Buffer => bindingOf(peerId, nonce).subarray(0, 32)

export function proofOf(peerId: string, secret: Uint8Array): Buffer {
  return createHmac('sha256', secret).update(`kairos/tpm-proof/1 ${peerId}`).digest()
}

/** @throws {CodedError} E_TPM_REFUSED, E_TPM_UNAVAILABLE */
export function identify(name: string, signal: AbortSignal): Promise<TpmIdentity> {
  const work = async (tpm: Tpm): Promise<TpmIdentity> => {
    const certificate = await tpm.run(`nvread ${CERTIFICATE_INDEX}`).catch((error: unknown) => {
      if (!isRefusal(error, REASONS.noSuchHandle)) throw error
      throw new CodedError('E_TPM_REFUSED', `the TPM ${name} has no certificate of an RSA endorsement key`, {
        hint: 'only a TPM that carries its manufacturer’s certificate can be enrolled',
      })
    })
    return { certificate, key: await loadSigner(tpm) }
  }
  return withTpm(name, work, signal)
}

/** The TPM opens the challenge only if it holds both the endorsement key and the attestation key. */
export function answerChallenge(name: string, peerId: string, challenge: Uint8Array, signal: AbortSignal) {
  const work = async (tpm: Tpm): Promise<Uint8Array> => {
    await tpm.run(ATTESTATION_KEY)
    await tpm.run('createek -G rsa -c endorsement')
    await tpm.write('challenge', Buffer.concat([CREDENTIAL_HEADER, challenge]))
    await tpm.inSession('--policy-session', async () => {
      await tpm.run('policysecret -S session -c e')
      await tpm.run('activatecredential -c signer -C endorsement -P session:session -i challenge -o answer')
    })
    return proofOf(peerId, await tpm.read('answer'))
  }
  return withTpm(name, work, signal)
}

export function makeQuote(name: string, data: Buffer, pcrs: readonly number[], signal: AbortSignal): Promise<Quote> {
  const work = async (tpm: Tpm): Promise<Quote> => {
    const [key, list] = [await loadSigner(tpm), `sha256:${pcrs.join(',')}`]
    await tpm.run(`quote -c signer -l ${list} -q ${data.toString('hex')} -g sha256 -m message -s signature -f plain`)
    await tpm.run(`pcrread ${list} -o values`)
    const [message, signature] = [await tpm.read('message'), await tpm.read('signature')]
    return { key, message, signature, values: await tpm.read('values') }
  }
  return withTpm(name, work, signal)
}

async function loadSigner(tpm: Tpm): Promise<Buffer> {
  await tpm.run(ATTESTATION_KEY)
  await tpm.run('readpublic -c signer -o key')
  return tpm.read('key')
}
