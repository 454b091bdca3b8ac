import { X509Certificate } from 'node:crypto'
import { CodedError } from '../../../../protocols/shared/errors.ts'

const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/** Reads certificates in PEM, or a single one in DER. @throws {CodedError} E_INVALID_INPUT */
export function certificatesIn(content: string | Buffer, what: string): X509Certificate[] {
  try {
    return (content.toString().match(PEM) ?? [content]).map((one) => new X509Certificate(one))
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `${what} cannot be read as certificates`, {
      hint: 'give a file of X.509 certificates in PEM, as the manufacturer publishes them',
      cause,
    })
  }
}
