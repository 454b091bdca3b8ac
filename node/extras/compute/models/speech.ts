import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { Sound } from './audio.ts'
import type { Inference } from './inference.ts'
import { checked } from './messages.ts'
import { PULL_VOICE, spoken, type Job, type Origin } from './schemas.ts'

/** Twenty minutes at the highest rate. An engine stops earlier, but the answer may come from a peer. */
const MAX_BYTES = 1200 * 48_000 * 2

/** Collects the whole answer, because a WAV file begins with its length. */
export async function speak(
  inference: Inference,
  name: string,
  job: Job & { type: 'speak' },
  signal: AbortSignal,
): Promise<Sound & { origin: Origin }> {
  const { origin, messages } = await inference.run(name, job, signal).catch((error: unknown) => {
    if (codeOf(error) !== 'E_NO_MODEL') throw error
    throw new CodedError('E_NO_MODEL', `there is no voice called ${name}`, {
      hint: `${kairos('model ls')} lists the models, and \`${PULL_VOICE}\` adds a voice`,
    })
  })
  const parts: Buffer[] = []
  let [rate, bytes] = [0, 0]
  for await (const message of messages) {
    const sentence = checked(spoken, message)
    const pcm = Buffer.from(sentence.pcm, 'base64')
    rate ||= sentence.rate
    if ((bytes += pcm.length) > MAX_BYTES || pcm.length % 2 !== 0 || sentence.rate !== rate)
      throw new CodedError('E_ENGINE', `the speech that ${origin.node} has sent is not valid`)
    parts.push(pcm)
  }
  return { origin, rate, pcm: Buffer.concat(parts) }
}
