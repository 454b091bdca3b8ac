import { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { createSecureContext, type SecureContext } from 'node:tls'
import type { Identity } from '../../../base/http/certificate-files.ts'
import { TLS } from '../../../base/http/port.ts'

/** A certificate that a port serves. */
export class Certificate {
  readonly identity: Identity
  readonly context: SecureContext
  readonly notBefore: number
  readonly notAfter: number
  readonly #leaf: X509Certificate

  constructor(identity: Identity) {
    this.identity = identity
    this.context = createSecureContext({ ...identity, ...TLS })
    this.#leaf = new X509Certificate(identity.cert)
    this.notBefore = this.#leaf.validFromDate.getTime()
    this.notAfter = this.#leaf.validToDate.getTime()
  }

  /** Browsers ignore the common name, so this does too. @param host - a name, a wildcard or an IP address */
  covers(host: string): boolean {
    if (isIP(host) !== 0) return this.#leaf.checkIP(host) !== undefined
    if (!/^[*a-z0-9][a-z0-9.-]*$/i.test(host)) return false
    return this.#leaf.checkHost(host.replace('*', 'any-label'), { subject: 'never' }) !== undefined
  }
}

/** A certificate that the node looks after. */
export interface ManagedCertificate {
  /** The key of the configuration that names its files, or the first of its hosts. */
  readonly name: string
  readonly source: 'files' | 'acme'
  /** The hosts of the public port that it is meant for. */
  readonly hosts: readonly string[]
  readonly certificate: Certificate | undefined
  /** Why it could not be replaced. */
  readonly problem: { message: string; hint: string } | undefined
  /** The orders that have failed since the last success. */
  readonly failures?: number
  /** It is undefined if the node orders nothing by itself. */
  readonly nextOrderAt?: number | undefined
}
