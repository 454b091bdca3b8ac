// How a node answers those who attest it.
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAnswer } from '../../../base/host/query-topic.ts'
import { sealOf } from '../../../base/sealing/node-key.ts'
import { answerChallenge, bindingOf, identify, makeQuote, quotedOf } from '../../../base/tpm/prover.ts'
import type { AttestConfig } from './config.ts'
import { question, type Question } from './questions.ts'

/** The query protocol bounds how many questions wait, and each leaves the queue when its requester does. */
export function answerer(node: NodeContext, config: AttestConfig): QueryAnswer {
  const turns = new Semaphore(1)
  return async function* (params, { signal }) {
    const seal = await sealOf(node.paths.key)
    const tpm = config.tpm ?? (seal?.with === 'tpm' ? seal.tpm : undefined)
    if (params['step'] === undefined)
      return yield { hasTpm: tpm !== undefined, isConfidential: config.tsm !== undefined }
    const asked = question.safeParse(params).data
    if (asked === undefined) throw new CodedError('E_INVALID_INPUT', 'the query attest has wrong parameters')
    const answer = await turns.run(() => prove(node.membership.self, { tpm, tsm: config.tsm }, asked, signal), signal)
    yield Object.fromEntries(Object.entries(answer).map(([name, bytes]) => [name, bytes.toBase64()]))
  }
}

async function prove(
  { peerId, name }: { peerId: string; name: string },
  { tpm, tsm }: Record<'tpm' | 'tsm', string | undefined>,
  asked: Question,
  signal: AbortSignal,
): Promise<Record<string, Uint8Array>> {
  const lacking = (key: string) =>
    new CodedError('E_ATTEST_UNENROLLED', `${name} has no TPM or confidential hardware configured for attestation`, {
      hint: `set ${key} on ${name}, and restart it`,
    })
  if (asked.step === 'report') {
    if (tsm === undefined) throw lacking('attest.tsm')
    return collectReport(tsm, bindingOf(peerId, asked.nonce))
  }
  if (tpm === undefined) throw lacking('attest.tpm')
  if (asked.step === 'identify') return { ...(await identify(tpm, signal)) }
  if (asked.step === 'quote') return { ...(await makeQuote(tpm, quotedOf(peerId, asked.nonce), asked.pcrs, signal)) }
  return { proof: await answerChallenge(tpm, peerId, Buffer.concat([asked.first, asked.second]), signal) }
}

/** Linux makes a report for what was last written to `inblob`. Only SEV-SNP has `auxblob`, with the host's certificates. */
async function collectReport(entry: string, data: Buffer): Promise<Record<'report' | 'certificates', Buffer>> {
  try {
    await writeFile(join(entry, 'inblob'), data)
    const report = await readFile(join(entry, 'outblob'))
    const certificates = await readFile(join(entry, 'auxblob')).catch((error: unknown) =>
      codeOf(error) === 'ENOENT' ? Buffer.of() : Promise.reject(error),
    )
    return { report, certificates }
  } catch (cause) {
    throw new CodedError(
      'E_ATTEST_UNENROLLED',
      `the machine cannot produce an attestation report: ${messageOf(cause)}`,
      {
        hint: 'attest.tsm must name a directory in /sys/kernel/config/tsm/report whose files belong to the node’s user',
      },
    )
  }
}
