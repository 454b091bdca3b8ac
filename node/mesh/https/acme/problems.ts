import { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { printable } from '../../../base/cli/text.ts'

/** An error of the authority (RFC 8555 §6.7). */
export const problemSchema = z.object({ type: z.string().catch(''), detail: z.string().catch('') })
export type Problem = z.output<typeof problemSchema>

const HINTS: Readonly<Record<string, string>> = {
  rateLimited: 'wait: the node tries again when the authority allows it',
  rejectedIdentifier:
    'use a public name or address that this authority certifies, or set https.tls to a certificate of your own',
  unsupportedIdentifier: 'use a name instead of an IP address in https.url, or choose another authority',
  caa: 'allow this authority in the CAA record of the domain',
  invalidContact: 'correct https.acme.email',
  invalidProfile: 'correct or remove https.acme.profile',
  externalAccountRequired: 'choose an authority that needs no external account, or set https.tls',
  userActionRequired: 'do what the authority asks, and then run `kairos https renew`',
}

/** The certificate authority has refused the request. */
export class Refusal extends CodedError {
  /** The last part of the problem's type, such as `badNonce`. */
  readonly kind: string
  retryAfterMs: number | undefined

  /** @param what - completes "the certificate authority …" */
  constructor(what: string, { type, detail }: Problem, hint?: string) {
    const kind = /^urn:ietf:params:acme:error:(\w{1,40})$/.exec(type)?.[1] ?? 'no reason given'
    const known = Object.hasOwn(HINTS, kind) ? HINTS[kind] : undefined
    super('E_ACME_REFUSED', `the certificate authority ${what}: ${printable(detail.slice(0, 400)) || kind}`, {
      hint: known ?? hint ?? 'check https.url and https.acme, and then run `kairos https renew`',
    })
    this.kind = kind
  }
}

export function outage(directory: URL, reason: string, cause?: unknown): CodedError {
  return new CodedError(
    'E_ACME_UNREACHABLE',
    `the certificate authority at ${directory.host} does not answer: ${printable(reason.slice(0, 200))}`,
    {
      hint: 'the node tries again by itself; if this lasts, check https.acme.directory and the connection to the internet',
      cause,
    },
  )
}
