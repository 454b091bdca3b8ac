import { InvalidArgumentError } from 'commander'
import { buffer } from 'node:stream/consumers'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import { isPipeOrDevice, isStdout, refuseExisting, writeOutput } from '../../../base/cli/output.ts'
import { countArgument, examples, type Register } from '../../../base/cli/program.ts'
import { printable } from '../../../base/cli/text.ts'
import {
  fileNameOf,
  getGlyph,
  glyphMeant,
  pacedBreath,
  sentencesOf,
  spokenText,
} from '../../../records/glyphs/index.ts'
import { silence, soundIn, wavOf, type Sound } from './audio.ts'
import { listModels, speakWithModel } from './routes.ts'
import { PULL_VOICE, SPEECH_TASK } from './schemas.ts'

const CUES = ['Breathe in.', 'Hold.', 'Breathe out.', 'Rest.']
const PAUSE_S = 0.5
const MAX_PACED_S = 3600
/** A sample below this level counts as silence. */
const AUDIBLE = 600

interface SpeakFlags {
  output?: string
  voice?: string
  speaker?: string
  speed?: number
  breaths?: number
}

type Synthesize = (text: string) => Promise<Sound>

/** Adds `kairos glyph speak`. */
export const register: Register = (glyph, io) => {
  const command = glyph
    .command('speak <glyph>')
    .description('read the guidance of a glyph aloud into a WAV file')
    .option('-o, --output <file>', 'the new file, or - for standard output; by default the glyph’s name')
    .option('--voice <model>', 'the name of the voice; by default the one called voice, or else the first')
    .option('--speaker <name>', 'the speaker, for a voice that has several')
    .option('--speed <factor>', 'from 0.25 to 4 (default: 1)', speedArgument)
    .option('--breaths <n>', 'follow the guidance with spoken cues for this many breaths', countArgument(0, 1200))
    .action(async (text: string, { output, voice, speaker, speed, breaths = 0 }: SpeakFlags) => {
      const client = createClient(io)
      const document = await client.ask(getGlyph, { path: await glyphMeant(client, text) })
      const target = output ?? `${fileNameOf(document)}.wav`
      if (!isStdout(target) && !(await isPipeOrDevice(target))) await refuseExisting(target)
      const breath = pacedBreath(document.glyph.breath)
      if (breaths * breath.reduce((sum, seconds) => sum + seconds) > MAX_PACED_S)
        throw new CodedError('E_USAGE', `${breaths} breaths take more than an hour`, { hint: 'lower --breaths' })
      const model = voice ?? (await usualVoice(client))
      const say: Synthesize = async (words) =>
        soundIn(await buffer(client.bytes(speakWithModel, { model, text: words, speaker, speed })))
      const { rate, pcm } = await readAloud(say, document.glyph.guidance)
      const cycle = breaths === 0 ? Buffer.alloc(0) : await oneBreath(say, breath, rate)
      const all = Buffer.concat([pcm, ...Array<Buffer>(breaths).fill(cycle)])
      if (!(await writeOutput(io, target, [wavOf({ rate, pcm: all })]))) return
      const seconds = all.length / 2 / rate
      await io.document({ cid: document.cid, voice: model, output: target, seconds }, () =>
        printable(`saved ${Math.round(seconds)} s of speech to ${target}`),
      )
    })
  examples(command, 'kairos glyph speak resonance -o guide.wav', 'kairos glyph speak box --breaths 20')
}

async function usualVoice(client: Client): Promise<string> {
  const { models } = await client.ask(listModels)
  const names = models.filter(({ name, task }) => name === 'voice' || task === SPEECH_TASK).map(({ name }) => name)
  if (names.length > 0) return names.includes('voice') ? 'voice' : names[0]!
  throw new CodedError('E_NO_MODEL', 'the cell has no voice', { hint: `run \`${PULL_VOICE}\`` })
}

/** Asks for one sentence at a time, so that guidance of any length fits into the requests. */
async function readAloud(say: Synthesize, guidance: string): Promise<Sound> {
  const sounds: Sound[] = []
  for (const sentence of sentencesOf(spokenText(guidance))) sounds.push(await say(sentence))
  const rate = sounds[0]?.rate
  if (rate === undefined) throw new CodedError('E_MODEL_INPUT', 'the guidance of the glyph has no words to speak')
  return { rate, pcm: Buffer.concat(sounds.flatMap(({ pcm }) => [pcm, silence(PAUSE_S, rate)])) }
}

/** Each cue begins exactly with its part of the breath, and is cut if the part is shorter. */
async function oneBreath(say: Synthesize, breath: readonly number[], rate: number): Promise<Buffer> {
  const parts = breath.map((seconds) => silence(seconds, rate))
  for (const [index, part] of parts.entries()) {
    if (part.length === 0) continue
    const { pcm } = await say(CUES[index]!)
    let start = 0
    while (start < pcm.length && Math.abs(pcm.readInt16LE(start)) < AUDIBLE) start += 2
    pcm.copy(part, 0, start)
  }
  return Buffer.concat(parts)
}

function speedArgument(text: string): number {
  if (/^\d*\.?\d+$/.test(text) && Number(text) >= 0.25 && Number(text) <= 4) return Number(text)
  throw new InvalidArgumentError('Give a number from 0.25 to 4.')
}
