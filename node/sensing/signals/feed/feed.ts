import { randomUUID } from 'node:crypto'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { readSource } from '../../../base/cli/input.ts'
import type { Io } from '../../../base/cli/io.ts'
import { printable } from '../../../base/cli/text.ts'
import { ByteReader, refuseOtherAudio, systemClock, Wav } from '../../inputs/index.ts'
import { pushReadings } from '../routes.ts'
import { showCommand } from '../text.ts'
import { decimate, paceSamples } from './samples.ts'

/** Averaging stops at this rate, and at this many samples in each cycle of the rhythm. */
const [LEAST_RATE_HZ, LEAST_PER_CYCLE] = [1000, 16]
/** So many samples fit into one request. If more wait for the node, the oldest are lost. */
const MAX_WAITING = 32_768
/** The errors of a node that restarts, and of a light node that cannot ask its cell about a token. */
const PASSING = [
  'E_NODE_UNREACHABLE',
  'E_NODE_NOT_RUNNING',
  'E_STOPPING',
  'E_SIGNAL_TIME',
  'E_NO_QUORUM',
  'E_CELL_BUSY',
]

export interface FeedFlags {
  channel: string
  raw?: number
}

/** Sends one channel of a WAV stream to a signal, until the stream ends. */
export async function feedSignal(io: Io, name: string, file: string, { channel, raw }: FeedFlags): Promise<void> {
  const hint = `send WAV, as in \`arecord -t wav -f S16_LE -r 8000 | ${kairos(`signal feed ${name}`, '')}\`, or see --raw`
  if (file === '-' && io.stdin.isTTY === true) throw new CodedError('E_USAGE', 'nothing is piped in', { hint })
  const input = new ByteReader(readSource(io, file))
  try {
    const head = await input.peek(12)
    // A raw sample can look like the two bytes with which MP3 begins.
    if (raw === undefined || head[0] !== 0xff) refuseOtherAudio(head)
    const wav = await Wav.open(input, file, raw)
    if (wav !== undefined) return await feedWav(io, name, wav, wav.findChannel(channel))
    if (head.length === 0) throw new CodedError('E_INPUT_EMPTY', 'the input is empty', { hint })
    throw new CodedError('E_INPUT_SYNTAX', 'the input does not begin with a WAV header', { hint })
  } finally {
    input.close()
  }
}

async function feedWav(io: Io, name: string, wav: Wav, channel: number): Promise<void> {
  const rhythmHz = await askRhythmHz(io, name, wav.header.rateHz)
  const factor = Math.max(1, Math.floor(wav.header.rateHz / Math.max(LEAST_RATE_HZ, LEAST_PER_CYCLE * rhythmHz)))
  const rateHz = wav.header.rateHz / factor
  io.note(`Reading channel ${channel + 1} of ${wav.header.text}. \`${showCommand(name)}\` shows the signal.`)
  const batches = paceSamples(decimate(wav.read([channel]), factor), rateHz, systemClock, io.signal)
  const { readings, lost } = await sendBatches(io, name, rateHz, batches)
  const span = (count: number): string => `${(count / rateHz).toFixed(1)} s`
  const fed = `fed ${span(readings)} to the signal ${name}`
  if (wav.damage !== undefined) throw new CodedError('E_INPUT_SYNTAX', `${wav.damage}; ${fed}`)
  if (wav.isAtSizeLimit)
    throw new CodedError('E_INPUT_SYNTAX', `the recorder has stopped at the size limit of WAV; ${fed}`, {
      hint: `raw samples have no limit: \`arecord -t raw -f S16_LE -r 8000 | ${kairos(`signal feed ${name} --raw 8000`, '')}\``,
    })
  if (lost > 0)
    throw new CodedError('E_NODE_UNREACHABLE', `${fed}, but lost ${span(lost)} that the node could not take`)
  if (readings === 0) throw new CodedError('E_INPUT_EMPTY', `${wav.name} holds no samples`)
  await io.document({ name, input: wav.header.text, readings, rateHz }, () => fed)
}

/** An empty push checks the signal and the caller's rights. @returns 0 for a level */
async function askRhythmHz(io: Io, name: string, rateHz: number): Promise<number> {
  try {
    const stream = { id: 'check', rateHz, first: 0 }
    return (await createClient(io).ask(pushReadings, { name, values: [], stream })).rhythmHz ?? 0
  } catch (error) {
    if (codeOf(error) !== 'E_NO_SIGNAL') throw error
    const hint = `add it first, as with ${kairos(`signal add ${name} --push --rhythm 50Hz`)}`
    throw new CodedError('E_NO_SIGNAL', messageOf(error), { hint })
  }
}

/** Reading never waits for the node, because a sound card whose pipe is full loses samples without counting them. */
async function sendBatches(
  io: Io,
  name: string,
  rateHz: number,
  batches: AsyncIterable<number[]>,
): Promise<{ readings: number; lost: number }> {
  const id = randomUUID()
  let [client, count, readings, isAway] = [createClient(io), 0, 0, false]
  let waiting: number[] = []
  let sending: Promise<unknown> | undefined
  let failure: unknown
  async function send(): Promise<void> {
    while (waiting.length > 0 && failure === undefined) {
      const stream = { id, rateHz, first: count - waiting.length }
      try {
        readings += (await client.ask(pushReadings, { name, values: waiting.splice(0), stream })).accepted
        if (isAway) io.note('The node takes samples again.')
        isAway = false
      } catch (error) {
        if (io.signal.aborted || !PASSING.includes(codeOf(error))) failure = error
        else if (!isAway) io.note(printable(`Samples are lost until the node takes them again: ${messageOf(error)}`))
        // The node may come back on another port.
        ;[client, isAway] = [createClient(io), true]
      }
    }
  }
  for await (const batch of batches) {
    if (failure !== undefined) break
    count += batch.length
    waiting = waiting.concat(batch).slice(-MAX_WAITING)
    sending ??= send().finally(() => (sending = undefined))
  }
  await sending
  await send()
  if (failure !== undefined) throw failure
  return { readings, lost: count - readings }
}
