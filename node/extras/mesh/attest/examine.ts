// How a full node attests a member.
import { randomBytes } from 'node:crypto'
import type { z } from 'zod'
import { query } from '../../../../protocols/query/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { proofOf, quotedOf } from '../../../base/tpm/prover.ts'
import { peerIdNamed } from '../../../mesh/membership/index.ts'
import { peerIdOf } from '../../../mesh/network/index.ts'
import { PARAMETER_CHARS, ROWS } from './questions.ts'
import { agreeOn, cellOf, enrolmentOf } from './records.ts'
import type { Attestation } from './routes.ts'
import { authoritiesIn, challengeFor, checkQuote, digestOf } from './verifier.ts'

/** The firmware, its drivers, the boot loader and the Secure Boot policy. */
const DEFAULT_PCRS = [0, 2, 4, 7]

export interface Subject {
  peerId: string
  name: string
  ask<T>(row: z.ZodType<T>, params: Record<string, string>): Promise<T>
}

export async function subjectOf(node: NodeContext, text: string, signal: AbortSignal): Promise<Subject> {
  const known = [...node.membership.members(), ...(await node.network.peers({}))]
  const peerId = peerIdNamed(known, text) ?? (text.startsWith('12D3KooW') ? text : undefined)
  if (peerId === undefined)
    throw new CodedError('E_INVALID_INPUT', `no member that this node has met is called ${text}`, {
      hint: `${kairos('peers')} lists the members`,
    })
  const name = known.find((member) => member.peerId === peerId)?.name ?? peerId
  async function ask<T>(schema: z.ZodType<T>, params: Record<string, string>): Promise<T> {
    const rows =
      peerId === node.membership.self.peerId
        ? node.operations.answersOf('attest', params, { signal })
        : query(node.network.libp2p, peerIdOf(peerId!), { what: 'attest', params }, { signal })
    let answer: T | undefined
    for await (const row of rows) answer ??= schema.safeParse(row).data
    if (answer !== undefined) return answer
    throw new CodedError('E_ATTEST_INVALID', `the answer of ${name} cannot be read`)
  }
  return { peerId, name, ask }
}

/** Compares a fresh quote with the accepted measurements. An enrolled node cannot get around it by denying its TPM. */
export async function examine(node: NodeContext, subject: Subject): Promise<Attestation> {
  const { peerId, name } = subject
  const enrolment = enrolmentOf(cellOf(node).tree, peerId)
  const { isConfidential } = await subject.ask(ROWS.offer, {})
  if (enrolment === undefined && !isConfidential) throw unenrolled(name)
  const evidence = isConfidential ? await collect(subject) : null
  if (enrolment === undefined) return { peerId, name, verdict: 'unverified', pcrs: [], evidence }
  const accepted = enrolment.pcrs
  const values = await measure(subject, enrolment.key, pcrsOf(accepted))
  const pcrs = rowsOf(values, accepted)
  const isSame = pcrs.every((row) => row.value === row.accepted)
  return { peerId, name, verdict: accepted === null ? 'unaccepted' : isSame ? 'accepted' : 'changed', pcrs, evidence }
}

/** Makes the present measurements the accepted ones. With roots, it first enrols the TPM that the node has now. */
export async function accept(
  node: NodeContext,
  subject: Subject,
  { roots, pcrs }: { roots?: string; pcrs?: number[] },
): Promise<Attestation> {
  const { peerId, name } = subject
  const known = enrolmentOf(cellOf(node).tree, peerId)
  const key = roots === undefined ? known?.key : await enrol(subject, authoritiesIn(roots))
  if (key === undefined) throw unenrolled(name)
  const values = await measure(subject, key, pcrs ?? pcrsOf(known?.pcrs))
  await agreeOn(node, `member/${peerId}`, { key, pcrs: values })
  return { peerId, name, verdict: 'accepted', pcrs: rowsOf(values, values), evidence: null }
}

/** @returns the digest of an attestation key that is proven to live in a certified TPM */
async function enrol({ ask, peerId, name }: Subject, authorities: string[]): Promise<string> {
  const [identity, secret] = [await ask(ROWS.identify, { step: 'identify' }), randomBytes(32)]
  const challenge = challengeFor(identity, authorities, secret).toString('base64')
  const [first, second] = [challenge.slice(0, PARAMETER_CHARS), challenge.slice(PARAMETER_CHARS)]
  const { proof } = await ask(ROWS.answer, { step: 'answer', first, second })
  if (proof.equals(proofOf(peerId, secret))) return digestOf(identity.key)
  throw new CodedError('E_TPM_UNTRUSTED', `${name} has not proven that it has the TPM that it names`)
}

async function measure({ ask, peerId }: Subject, key: string, wanted: number[]): Promise<Record<string, string>> {
  const [nonce, pcrs] = [randomBytes(32), [...new Set(wanted)].toSorted((a, b) => a - b)]
  const quote = await ask(ROWS.quote, { step: 'quote', nonce: nonce.toString('base64'), pcrs: pcrs.join(',') })
  return checkQuote(quote, { key, data: quotedOf(peerId, nonce), pcrs })
}

async function collect({ ask, peerId }: Subject): Promise<Attestation['evidence']> {
  const nonce = randomBytes(32).toString('base64')
  return { peerId, nonce, ...(await ask(ROWS.report, { step: 'report', nonce })) }
}

function pcrsOf(accepted: Record<string, string> | null | undefined): number[] {
  return accepted ? Object.keys(accepted).map(Number) : DEFAULT_PCRS
}

function rowsOf(values: Record<string, string>, accepted: Record<string, string> | null): Attestation['pcrs'] {
  return Object.entries(values).map(([pcr, value]) => ({ pcr: Number(pcr), value, accepted: accepted?.[pcr] ?? null }))
}

function unenrolled(name: string): CodedError {
  return new CodedError('E_ATTEST_UNENROLLED', `this cell has enrolled no TPM for ${name}`, {
    hint: 'if you trust the machine as it is now, add --accept --roots FILE with the certificates of its TPM’s manufacturer',
  })
}
