import { expect } from 'chai'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { pcmOf, resampled, soundIn, wavOf } from '../../../../../node/extras/compute/models/audio.ts'
import { describe as manifestOf } from '../../../../../node/extras/compute/models/describe.ts'
import { checkRunnable, Installed } from '../../../../../node/extras/compute/models/engines/installed.ts'
import { idsOf, phonemesOf } from '../../../../../node/extras/compute/models/engines/phonemes.ts'
import { startPiper } from '../../../../../node/extras/compute/models/engines/piper.ts'
import { readVoice } from '../../../../../node/extras/compute/models/engines/voice.ts'
import { localModel } from '../../../../../node/extras/compute/models/folder.ts'
import { sentencesOf, spokenText } from '../../../../../node/records/glyphs/spoken.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { FAKE_STEP, installFakeEspeak, installFakeRuntime, writeFakeVoice } from '../../../../helpers/sensing/voice.ts'

const signal = new AbortController().signal
const failure = (work: Promise<unknown>) =>
  work.then(
    () => 'done',
    ({ message, hint }) => `${message}; ${hint}`,
  )

describe('voices', () => {
  let root: string
  let file: string
  let espeak: string
  before(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-voice-'))
    file = await writeFakeVoice(join(root, 'voices'), 'ann', { speaker_id_map: { ann: 0, ben: 1 } })
    await writeFakeVoice(join(root, 'voices'), 'bad', { espeak: { voice: '../file' } })
    await installFakeEspeak(root)
    espeak = join(root, 'espeak-ng')
  })
  after(() => rm(root, { recursive: true }))

  async function model(source: string, choice = {}) {
    const { files } = await localModel(source, choice)
    const seen = files.map(async (one) => ({ ...one, sha256: '', header: {}, bytes: await buffer(one.content) }))
    return { name: 'voice', cid: '', manifest: manifestOf(await Promise.all(seen), { licence: 'mit' }) }
  }

  it('come with their settings and their own licence, and can only speak', async () => {
    const voice = await model(join(root, 'voices'), { file: 'ann' })
    expect(voice.manifest).to.include({ task: 'text-to-speech', licence: 'CC BY-NC 4.0' })
    expect(Object.keys(voice.manifest.files)).to.have.length(3)
    expect(Object.keys((await model(file)).manifest.files)).to.deep.equal(['ann.onnx', 'ann.onnx.json'])
    checkRunnable(voice, 'speak')
    expect(() => checkRunnable(voice, 'embed')).to.throw('can only speak')
    const pulledByEarlierRelease = { ...voice, manifest: { ...voice.manifest, task: 'embedding' } }
    expect(() => checkRunnable(pulledByEarlierRelease, 'speak')).to.throw('not a Piper voice')
    expect(await failure(model(join(root, 'voices')))).to.include('has 2 voices; choose one with --file')
  })

  it('name every program that is missing, with the command that installs it', async () => {
    const [voice, path] = [await model(file), process.env['PATH']]
    process.env['PATH'] = ''
    try {
      expect(new Installed(join(root, 'bare'), {}).missing(voice).hint).to.match(
        /npm install .*apt-get install espeak-ng/,
      )
    } finally {
      process.env['PATH'] = path
    }
  })

  it('keep the punctuation, and take no text for a command of espeak-ng', async () => {
    const voice = await readVoice(file)
    expect(phonemesOf('In, and [[out]]\u0001now?', voice, espeak).join('')).to.equal('in, and out now?')
    expect(idsOf(['a', '.'], voice)).to.deep.equal([1, 0, 8, 0, 5, 0, 2])
    expect(await failure(readVoice(file.replaceAll('ann.onnx', 'bad.onnx').replace('/ann/', '/bad/')))).to.include(
      'espeak.voice',
    )
  })

  inFull.it('speak sentence by sentence at the speed that is asked for, and refuse what they cannot say', async () => {
    const engine = await startPiper({ modules: await installFakeRuntime(root), file, espeak }, signal)
    const say = (job: object) => Array.fromAsync(engine.run({ type: 'speak', text: 'In', speed: 1, ...job }, signal))
    const steps = async (job: object) =>
      (await say(job)).map(({ pcm }) => Buffer.from(pcm, 'base64').length / 2 / FAKE_STEP)
    try {
      expect(await steps({ text: 'In. Out.', speaker: 'ben' })).to.deep.equal([10, 35 + 12])
      expect(await steps({ speed: 0.5 })).to.deep.equal([19])
      expect(await failure(say({ speaker: 'alloy' }))).to.match(/no speaker called alloy; .* ann, ben/)
      expect(await failure(say({ text: ' … ' }))).to.include('no words')
    } finally {
      await engine.stop()
    }
  })

  it('give a WAV file, or raw samples at another rate', () => {
    const sound = { rate: 8000, pcm: pcmOf(Float32Array.of(0, 0.5, NaN)) }
    expect(soundIn(wavOf(sound))).to.deep.equal(sound)
    expect(wavOf(sound).toString('latin1')).to.match(/^RIFF\*\0\0\0WAVEfmt /)
    const doubled = new Int16Array(Uint8Array.from(resampled(sound, 16_000)).buffer)
    expect([...doubled]).to.deep.equal([0, 15_000, 30_000, 15_000, 0, 0])
  })

  it('read Markdown without its marks, in pieces of bounded length', () => {
    const markdown =
      '# Title\nAt **0.1 Hz**, e.g. [here](https://example.org/).\nNow _rest_.\n\n---\n1. In\n2. `Out`\n> <b>End</b>'
    expect(sentencesOf(spokenText(markdown))).to.deep.equal([
      'Title',
      'At 0.1 hertz, e.g. here.',
      'Now rest.',
      'In',
      'Out End',
    ])
    for (const text of ['word '.repeat(500), 'x'.repeat(2000)]) {
      expect(Math.max(...sentencesOf(text).map(({ length }) => length))).to.be.at.most(300)
      expect(sentencesOf(text).join('').replaceAll(' ', '')).to.equal(text.replaceAll(' ', ''))
    }
  })
})
