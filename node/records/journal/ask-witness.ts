import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import {
  formatAddCheckpoint,
  formatVerifierKey,
  parseSignatures,
  parseSize,
  SIZE_TYPE,
  type AddCheckpoint,
  type NoteSignature,
} from '../../../consensus/tlog/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../protocols/shared/read-bytes.ts'
import { mediaTypeOf } from '../../base/http/media-type.ts'
import { reasonOf, sendRequest } from '../../base/http/outgoing.ts'
import { keyOfOrigin } from './origin.ts'

const ANSWER_MS = 15_000
const MAX_ANSWER_BYTES = 65_536
export const OTHER_PAST_HINT = `check the URL in journal.witnesses, and ask the operator of the witness which head it knows. If this node was restored from an older copy, run ${kairos('journal renew')}`

/**
 * Asks a witness outside the mesh to sign a head (C2SP tlog-witness).
 *
 * @param url - the witness's URL; redirects are not followed
 * @returns the signatures, or the tree size that the witness knows if that differs from `old`
 * @throws {CodedError} E_JOURNAL_WITNESS_AWAY, E_JOURNAL_UNSIGNED, E_JOURNAL_OTHER_PAST
 */
export async function askWitness(
  url: string,
  request: AddCheckpoint,
  stopped: AbortSignal,
): Promise<{ signatures: NoteSignature[] } | { known: number }> {
  const { status, type, text } = await post(`${url.replace(/\/+$/, '')}/add-checkpoint`, request, stopped)
  const known = status === 409 && type === SIZE_TYPE ? parseSize(text.trimEnd()) : undefined
  if (known !== undefined) return { known }
  const signatures = status === 200 ? parseSignatures(text) : undefined
  if (signatures !== undefined) return { signatures }
  throw refusal(status, request)
}

/**
 * What a witness shows to monitors as the newest checkpoint of a journal. Nothing of it is verified here.
 *
 * @returns the answers at the address that Kairos witnesses use, and at that of C2SP tlog-witness
 */
export async function shownBy(url: string, origin: string, stopped: AbortSignal): Promise<string[]> {
  const signal = anySignal([stopped, AbortSignal.timeout(ANSWER_MS)])
  const shown = ['/logs', ''].map(async (part) => {
    const address = `${url.replace(/\/+$/, '')}${part}/${hash('sha256', origin)}/checkpoint`
    return beginningOf(await sendRequest(new URL(address), { signal }))
  })
  return (await Promise.allSettled(shown)).flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
}

async function post(url: string, request: AddCheckpoint, stopped: AbortSignal) {
  const signal = anySignal([stopped, AbortSignal.timeout(ANSWER_MS)])
  try {
    const body = formatAddCheckpoint(request)
    const headers = { 'content-type': 'text/plain; charset=utf-8' }
    const answer = await sendRequest(new URL(url), { method: 'POST', headers, body, signal })
    const type = mediaTypeOf(answer.headers['content-type'])
    return { status: answer.statusCode ?? 0, type, text: await beginningOf(answer) }
  } catch (error) {
    throw new CodedError('E_JOURNAL_WITNESS_AWAY', `it does not answer at ${url}: ${reasonOf(error)}`, {
      hint: 'check that journal.witnesses has the right URL, and that this machine can reach it',
      cause: error,
    })
  }
}

async function beginningOf(answer: IncomingMessage): Promise<string> {
  return (await readUpTo(answer, MAX_ANSWER_BYTES)).toString()
}

function refusal(status: number, { checkpoint }: AddCheckpoint): CodedError {
  if (status === 409 || status === 422)
    return new CodedError(
      'E_JOURNAL_OTHER_PAST',
      `it refuses the head, because the head conflicts with the history that it knows (status ${status})`,
      {
        hint: OTHER_PAST_HINT,
      },
    )
  const key = formatVerifierKey(keyOfOrigin(checkpoint.origin, 'plain')!)
  const [what, hint] =
    status === 403 || status === 404
      ? ['it does not know this journal', `give its operator the key of the journal: ${key}`]
      : [`it answers without a signature (status ${status})`, 'ask its operator for the URL, and set journal.witnesses']
  return new CodedError('E_JOURNAL_UNSIGNED', what!, { hint })
}
