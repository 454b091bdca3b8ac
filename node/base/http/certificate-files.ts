import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { createSecureContext } from 'node:tls'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { EXIT } from '../host/error-kinds.ts'
import { exitCodeOf } from '../host/errors.ts'
import { ticker, type Scheduled, type Task } from '../host/task.ts'

/** Polling also notices a replaced link or folder, which is how most tools install a certificate. */
const POLL_MS = 5000

/** A certificate chain and its private key, both in PEM. */
export interface Identity {
  cert: string
  key: string
}

/** @throws if a TLS server could not use the pair */
export function checkIdentity({ cert, key }: Identity): void {
  if (!cert.includes('CERTIFICATE-----')) throw new Error('the certificate is not in the PEM format')
  if (!key.includes('PRIVATE KEY-----')) throw new Error('the key is not in the PEM format')
  if (/ENCRYPTED PRIVATE KEY|4,ENCRYPTED/.test(key)) throw new Error('the key is protected by a passphrase')
  if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)))
    throw new Error('the key does not belong to the first certificate of the chain')
  createSecureContext({ cert, key })
}

/** Follows the two files of a certificate. The last good pair stays in use while the files are broken or half replaced. */
export class CertificateFiles {
  /** Says why the files on disk are not the ones in use. */
  problem: string | undefined
  readonly #section: string
  readonly #paths: Identity
  #identity: Identity | undefined
  #task: Task | undefined

  /** @param section - the key of the configuration that names the files */
  constructor(section: string, paths: Identity) {
    this.#section = section
    this.#paths = paths
  }

  /** @throws {CodedError} E_IO, E_LISTEN */
  async read(): Promise<Identity> {
    const paths = this.#paths
    try {
      const [cert, key] = await Promise.all([readFile(paths.cert, 'utf8'), readFile(paths.key, 'utf8')])
      if (cert === this.#identity?.cert && key === this.#identity.key) return this.#identity
      checkIdentity({ cert, key })
      return (this.#identity = { cert, key })
    } catch (cause) {
      const code = exitCodeOf(codeOf(cause)) === EXIT.io ? 'E_IO' : 'E_LISTEN'
      throw new CodedError(code, `the files of ${this.#section} cannot be used: ${messageOf(cause)}`, {
        hint: `check ${paths.cert} and ${paths.key}`,
        cause,
      })
    }
  }

  /** Calls `onChange` with each good pair that follows the one that was read last. */
  watch(onChange: (identity: Identity) => void, host: Scheduled = {}): void {
    const look = async (stopped: AbortSignal): Promise<void> => {
      const before = this.#identity
      try {
        const identity = await this.read()
        if (identity !== before && !stopped.aborted) onChange(identity)
        this.problem = undefined
      } catch (error) {
        this.problem = messageOf(error)
      }
    }
    this.#task = ticker(host, `watch ${this.#section}`, POLL_MS, look)
    this.#task.start()
  }

  stop(): void {
    void this.#task?.stop()
  }
}
