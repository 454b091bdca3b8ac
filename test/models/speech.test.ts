import { expect } from 'chai'
import { mkdir, readdir, readFile, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { bundle } from '../../bootstrap/build/bundle.js'
import { resampled, soundIn } from '../../node/extras/compute/models/audio.ts'
import { PULL_VOICE } from '../../node/extras/compute/models/schemas.ts'
import { spokenText } from '../../node/records/glyphs/spoken.ts'
import { ROOT } from '../helpers/kairos.ts'
import { LONG_WORK, Stage } from '../helpers/processes.ts'
import { installPackages } from '../interop/npm.ts'
import { FROM_HUB, onnxPackages, startPair } from './real-models.ts'

const NUMBERS = 'zero one two three four five six seven eight nine ten'.split(' ')
const SPELLINGS: [RegExp, string][] = [
  [/(\d)\.(\d)/g, '$1 point $2'],
  [/\b(\d|10)\b/g, '#$1'],
  [/\bhz\b/g, 'hertz'],
]

/** Case, punctuation and the spelling of numbers cannot be heard. */
function wordsOf(text: string): string[] {
  const spelled = SPELLINGS.reduce((result, [from, to]) => result.replace(from, to), text.toLowerCase())
  return spelled.replace(/#(\d+)/g, (_, number) => NUMBERS[number]).match(/[a-z\d']+/g) ?? []
}

/** Counts the words that must be replaced, added or removed. */
function errorsBetween(said: string[], heard: string[]): number {
  let row = Array.from({ length: heard.length + 1 }, (_, at) => at)
  for (const word of said) {
    const next = [row[0] + 1]
    heard.forEach((one, at) => next.push(Math.min(row[at] + Number(one !== word), row[at + 1] + 1, next[at] + 1)))
    row = next
  }
  return row.at(-1)!
}

/** Whisper hears 30 seconds at a time, so longer speech is cut in a pause between sentences. */
function piecesOf(wav: Buffer): Float32Array[] {
  const pcm = resampled(soundIn(wav), 16_000)
  let rest = Float32Array.from({ length: pcm.length / 2 }, (_, at) => pcm.readInt16LE(2 * at) / 32_768)
  const pieces: Float32Array[] = []
  while (rest.length > 29 * 16_000) {
    const head = rest.subarray(0, 25 * 16_000)
    const cut = head.findLastIndex((_, at) => at % 800 === 0 && rest.subarray(at, at + 4000).every((one) => one === 0))
    pieces.push(rest.subarray(0, cut + 2000))
    rest = rest.subarray(cut + 2000)
  }
  return [...pieces, rest]
}

describe('a real Piper voice', function () {
  this.timeout(LONG_WORK.timeoutMs)
  let stage: Stage
  let pair: Awaited<ReturnType<typeof startPair>>
  let hear: (wav: Buffer) => Promise<string>

  before(async () => {
    await bundle()
    stage = await Stage.open()
    pair = await startPair(stage)
    const { pipeline } = await (
      await installPackages('@huggingface/transformers@4.4.0')
    ).load('@huggingface/transformers')
    const whisper = await pipeline('automatic-speech-recognition', 'Xenova/whisper-tiny', { dtype: 'fp32' })
    hear = async (wav) => {
      let text = ''
      for (const piece of piecesOf(wav)) text += (await whisper(piece, { language: 'en' })).text
      return text
    }
  })
  after(() => stage?.close())

  it('is pulled with its settings and its licence, and errors say what is still missing', async () => {
    await stage.did('front', ['glyph', 'add', '--included'])
    const speak = () => stage.kairos('front', ['glyph', 'speak', 'resonance', '-o', stage.path('none.wav')])
    expect((await speak()).stderr).to.include(PULL_VOICE.replace('kairos ', ''))
    const { manifest } = await stage.json('front', PULL_VOICE.split(' ').slice(1), FROM_HUB)
    expect(manifest).to.include({ task: 'text-to-speech' })
    expect(Object.keys(manifest.files).join()).to.include('en_US-ljspeech-medium.onnx.json')
    console.log(`      licence: ${manifest.licence}`)
    expect((await speak()).stderr).to.match(/npm install --prefix .* onnxruntime-node/)
    await mkdir(stage.path('back', 'engines'))
    await symlink(await onnxPackages(), stage.path('back', 'engines', 'node_modules'))
  })

  it('speaks for the official openai client', async () => {
    const { default: OpenAI } = await (await installPackages('openai@7.83.0')).load('openai')
    const { speech } = new OpenAI({ baseURL: pair.url, apiKey: pair.token, maxRetries: 0 }).audio
    const request = { model: 'voice', voice: 'alloy', input: 'The weather is lovely today.' }
    expect(await hear(Buffer.from(await (await speech.create(request)).arrayBuffer()))).to.match(/lovely today/)
    const refusal = await speech.create({ ...request, input: 'a'.repeat(4097) }).catch((error) => error)
    expect(`${refusal.status} ${refusal.message}`).to.match(/^400 .*at most 4096 characters/)
  })

  it('reads the included glyphs so that whisper-tiny gets at most 5 % of the words wrong', async () => {
    let [words, errors] = [0, 0]
    for (const file of (await readdir(join(ROOT, 'bootstrap/glyphs'))).filter((name) => name.endsWith('.md'))) {
      const [name, output] = [file.slice(0, -3).replaceAll('-', ' '), stage.path(`${file}.wav`)]
      await stage.did('front', ['glyph', 'speak', name, '-o', output], LONG_WORK)
      const said = wordsOf(spokenText((await stage.json('front', ['glyph', 'show', name])).glyph.guidance))
      const heard = await hear(await readFile(output))
      const wrong = errorsBetween(said, wordsOf(heard))
      console.log(`      ${name}: ${wrong} of ${said.length} wrong:${heard}`)
      words += said.length
      errors += wrong
    }
    console.log(`      word error rate: ${((100 * errors) / words).toFixed(1)} % (${errors} of ${words})`)
    expect(errors / words).to.be.at.most(0.05)
  })
})
