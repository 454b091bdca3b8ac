import { z } from 'zod'
import { backoffMs } from '../../../../../protocols/shared/backoff.ts'
import { messageOf } from '../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import { checkIdentity } from '../../../../base/http/certificate-files.ts'
import { Certificate } from '../certificate.ts'
import type { Solver } from './challenges.ts'
import type { AcmeClient, Answer } from './client.ts'
import { problemSchema, Refusal, type Answered, type Problem } from './problems.ts'
import { createRequest, renewalIdOf, typeOf } from './signing.ts'

const MAX_POLLS = 30
/** Let's Encrypt certifies IP addresses only under this profile. */
const PROFILE_OF_ADDRESSES = 'shortlived'

const error = problemSchema.optional()
const orderSchema = z.object({
  status: z.string(),
  authorizations: z.array(z.string()).max(16),
  finalize: z.string(),
  certificate: z.string().optional(),
  error,
})
const authorizationSchema = z.object({
  status: z.string(),
  identifier: z.object({ value: z.string() }),
  wildcard: z.boolean().optional(),
  challenges: z.array(z.object({ type: z.string(), url: z.string(), token: z.string().catch(''), error })),
})

export interface Order {
  hosts: readonly string[]
  profile: string | undefined
  /** The certificate that the new one replaces. Authorities exempt such renewals from their rate limits. */
  replaces: Certificate | undefined
  solverFor(host: string): Solver
}

const because = (detail: string): Problem => ({ type: '', detail })

/** Proves control of the hosts, and fetches their certificate. The client must have signed in. */
export async function orderCertificate(client: AcmeClient, order: Order): Promise<Certificate> {
  const placed = await place(client, order)
  const { authorizations, finalize } = client.read(orderSchema, placed)
  for (const url of authorizations) await authorize(client, url, order)
  const { key, csr } = await createRequest(order.hosts)
  const location = placed.location ?? ''
  let state = await settled(client, location, orderSchema)
  if (state.status === 'ready') {
    await client.post(finalize, { csr })
    state = await settled(client, location, orderSchema)
  }
  if (state.certificate === undefined) throw new Refusal('has issued nothing', state.error ?? because(state.status))
  return accept((await client.post(state.certificate)).text, key, order.hosts)
}

async function place(client: AcmeClient, { hosts, profile, replaces }: Order): Promise<Answer> {
  const { newOrder, renewalInfo, meta } = await client.directory()
  const isShort = typeOf(hosts[0]!) === 'ip' && meta?.profiles?.[PROFILE_OF_ADDRESSES] !== undefined
  const request = {
    identifiers: hosts.map((value) => ({ type: typeOf(value), value })),
    profile: profile ?? (isShort ? PROFILE_OF_ADDRESSES : undefined),
  }
  const id = renewalInfo && replaces && renewalIdOf(replaces.identity.cert)
  try {
    if (id !== undefined) return await client.post(newOrder, { ...request, replaces: id })
  } catch (refusal) {
    // An order that was interrupted may have claimed the certificate, or the authority no longer knows it.
    const { status = 503, retryAfterMs } = refusal as Answered
    const isMeant = refusal instanceof Refusal ? refusal.kind !== 'rateLimited' && !refusal.isFinal : status === 500
    if (!isMeant || status === 429 || retryAfterMs !== undefined) throw refusal
  }
  return client.post(newOrder, request)
}

async function authorize(client: AcmeClient, url: string, { hosts, solverFor }: Order): Promise<void> {
  const { status, identifier, wildcard, challenges } = client.read(authorizationSchema, await client.post(url))
  if (status === 'valid') return
  const named = wildcard === true ? `*.${identifier.value}` : identifier.value
  // The hook gets only names from the configuration.
  const host = hosts.find((one) => one === named)
  if (host === undefined) throw new Refusal('asks for another host', because(named))
  const solver = solverFor(host)
  const challenge = challenges.find(({ type }) => type === solver.type)
  if (challenge === undefined)
    throw new Refusal(
      `cannot check ${host}`,
      because(`it does not offer ${solver.type}`),
      'change https.acme.challenge',
    )
  const withdraw = await solver.present(host, client.keyAuthorization(challenge.token), client.signal)
  try {
    await client.post(challenge.url, {})
    const result = await settled(client, url, authorizationSchema)
    const problem = result.challenges.find((one) => one.error !== undefined)?.error ?? because(result.status)
    if (result.status !== 'valid') throw solver.explain(host, problem)
  } finally {
    await withdraw()
  }
}

/** Reads a resource until the authority has finished its work on it, or has taken too long. */
async function settled<T extends { status: string }>(
  client: AcmeClient,
  url: string,
  schema: z.ZodType<T>,
): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    const answer = await client.post(url)
    const state = client.read(schema, answer)
    if (!['pending', 'processing'].includes(state.status) || attempt === MAX_POLLS) return state
    // The client keeps the pause that an answer asks for.
    if (answer.retryAfterMs === undefined) await sleep(backoffMs(attempt, 250, 5000), client.signal)
  }
}

function accept(cert: string, key: string, hosts: readonly string[]): Certificate {
  try {
    checkIdentity({ cert, key })
    const certificate = new Certificate({ cert, key })
    const missing = hosts.find((host) => !certificate.covers(host))
    if (missing !== undefined) throw new Error(`it is not for ${missing}`)
    return certificate
  } catch (cause) {
    throw new Refusal('has sent a certificate that cannot be used', because(messageOf(cause)))
  }
}
