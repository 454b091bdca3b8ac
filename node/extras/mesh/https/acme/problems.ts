import { z } from 'zod'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { printable } from '../../../../base/cli/text.ts'

export const MAX_REASON = 8192
const text = z.string().catch('')

/** An error of the authority (RFC 8555 §6.7). */
export const problemSchema = z.object({
  type: text,
  detail: text,
  /** A page for the operator. */
  instance: text.optional(),
  subproblems: z
    .array(z.object({ detail: text }))
    .catch([])
    .optional(),
})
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
  userActionRequired: `do what the authority asks, and then run ${kairos('https renew')}`,
}

/** Only a person can end these refusals. */
const FINAL = /^((rejected|unsupported)Identifier|(invalid|unsupported)Contact|invalidProfile|\w+Required)$/

/** Returns all that the authority has said, with its links. */
export function wordsOf({ detail, subproblems = [], instance }: Problem): string {
  const parts = new Set([detail, ...subproblems.map((one) => one.detail), instance])
  return printable([...parts].filter(Boolean).join(' ; ').replace(/\s+/g, ' ').slice(0, MAX_REASON))
}

/** The certificate authority has refused the request. */
export class Refusal extends CodedError {
  /** The last part of the problem's type, such as `badNonce`. */
  readonly kind: string
  readonly isFinal: boolean

  /** @param what - completes "the certificate authority …" */
  constructor(what: string, problem: Problem, hint?: string) {
    const kind = /^urn:ietf:params:acme:error:(\w{1,40})$/.exec(problem.type)?.[1] ?? 'no reason given'
    const known = Object.hasOwn(HINTS, kind) ? HINTS[kind] : undefined
    super('E_ACME_REFUSED', `the certificate authority ${what}: ${wordsOf(problem) || kind}`, {
      hint: known ?? hint ?? `check https.url and https.acme, and then run ${kairos('https renew')}`,
    })
    this.kind = kind
    this.isFinal = FINAL.test(kind)
  }
}

/** The authority has refused because its connection did not arrive at this node. */
export class Unreached extends Refusal {}

/** What the client adds to an error that an answer has caused. */
export interface Answered {
  status?: number
  retryAfterMs?: number | undefined
}

export function outage(directory: URL, reason: string, cause?: unknown): CodedError {
  return new CodedError(
    'E_ACME_UNREACHABLE',
    `the certificate authority at ${directory.host} does not answer: ${printable(reason.slice(0, MAX_REASON))}`,
    {
      hint: 'the node tries again by itself; if this lasts, check https.acme.directory and the connection to the internet',
      cause,
    },
  )
}
