import { assert } from 'chai'
import { readFile, writeFile } from 'node:fs/promises'
import { Stage } from '../helpers/processes.ts'
import { installFakeEspeak, installFakeRuntime, writeFakeVoice } from '../helpers/sensing/voice.ts'
import { INSTALLED, Looking } from './browser.ts'

/** Notes when sound begins at the output, and when the pacer shows another word. */
const EARS = `
  Object.assign(window, { heard: [], shown: [] })
  const { connect } = AudioNode.prototype
  const analysers = new Map()
  AudioBufferSourceNode.prototype.connect = function (to) {
    const { context } = this
    if (!analysers.has(context)) {
      const analyser = new AnalyserNode(context, { fftSize: 32768 })
      const samples = new Float32Array(analyser.fftSize)
      analysers.set(context, analyser)
      let wasSilent = true
      setInterval(() => {
        analyser.getFloatTimeDomainData(samples)
        const first = samples.findIndex((sample) => Math.abs(sample) > 0.02)
        const agoS = (samples.length - first) / context.sampleRate - context.outputLatency
        if (first >= 0 && wasSilent) heard.push(performance.now() - 1000 * agoS)
        wasSilent = first < 0
      }, 20)
    }
    connect.call(this, analysers.get(context))
    return connect.call(this, to)
  }
  let word
  new MutationObserver(() => {
    const now = document.querySelector('.pace [role=status]')?.textContent
    if (word && now && now !== word) shown.push(performance.now())
    word = now
  }).observe(document, { subtree: true, childList: true, characterData: true })`

/** Headless Chromium has no voices. These are a remote one and a local one, which fails once `isBroken` is set. */
const VOICES = `
  Object.assign(window, { said: [], isBroken: false })
  window.SpeechSynthesisUtterance = class extends EventTarget { constructor(text) { super(); this.text = text } }
  speechSynthesis.getVoices = () => [
    { name: 'remote', lang: 'en-GB', localService: false, default: true },
    { name: 'local', lang: 'en-US', localService: true },
  ]
  speechSynthesis.speak = (utterance) => {
    if (isBroken) return utterance.dispatchEvent(Object.assign(new Event('error'), { error: 'synthesis-failed' }))
    if (utterance.volume !== 0) said.push(utterance.voice.name + ': ' + utterance.text)
    for (const type of ['start', 'end']) utterance.dispatchEvent(new Event(type))
  }
  undefined`

describe('the page: a voice and reminders', function () {
  // Each test continues with what the one before has left.
  this.bail(true)
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one', [], { bin: INSTALLED, env: { PATH: await installFakeEspeak(stage.path('bin')) } })
    await writeFile(stage.path('quick.md'), '---\nname: Quick one\nbreath: 1.5-1.5\n---\n\nSit **down**. Begin.\n')
    await stage.did('one', ['glyph', 'add', 'bootstrap/glyphs/box.md', stage.path('quick.md')])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
    await looking.page.getByRole('link', { name: 'Practice', exact: true }).waitFor()
    await looking.page.addInitScript(EARS)
    await looking.page.evaluate(`location.hash = '#/practice/Quick%20one'`)
    await looking.page.reload()
    await sees('Sit down.')
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const press = (name: string) => looking.page.getByRole('button', { name, exact: true }).click()
  const until = (condition: string) => looking.page.waitForFunction(new Function(`return ${condition}`))

  it('gives the commands that install a voice and its engine', async () => {
    await press('Voice')
    await sees('kairos model pull rhasspy/piper-voices')
    await looking.inspect('practice-no-voice')
    await stage.did('one', ['model', 'add', await writeFakeVoice(stage.path('voices'))])
    await press('Voice')
    await sees(/npm install --prefix/)
    await installFakeRuntime(stage.path('one'))
  })

  it('plays the clips of the node with the pacer', async () => {
    await press('Voice')
    await press('Read aloud')
    await until('heard.length > 0')
    await looking.page.getByRole('button', { name: 'Read aloud' }).waitFor()
    await press('Begin')
    await until('shown.length >= 8')
    const [heard, shown] = await looking.page.evaluate<number[][]>('[heard, shown]')
    await press('End')
    const during = heard.filter((time) => time > shown[0] + 750 && time < shown.at(-1)! - 750)
    assert.isNotEmpty(during)
    const apart = during.map((time) => Math.round(Math.min(...shown.map((other) => Math.abs(time - other)))))
    console.log(`      cues against the pacer: ${apart.join(', ')} ms`)
  })

  it('prefers a local voice of the browser, and turns to the clips when that fails', async () => {
    await looking.page.reload()
    await looking.page.evaluate(VOICES)
    await press('Voice')
    await press('Read aloud')
    await press('Begin')
    await until('new Set(said).size >= 4')
    const expected = ['Sit down.', 'Begin.', 'Breathe in', 'Breathe out'].map((words) => `local: ${words}`)
    assert.sameMembers(await looking.page.evaluate<string[]>('[...new Set(said)]'), expected)
    assert.isEmpty(await looking.page.evaluate('heard'))
    await looking.page.evaluate('isBroken = true')
    await until('heard.length > 0')
    await press('End')
  })

  it('sets a reminder, saves it for a calendar, and removes it', async () => {
    const { page } = looking
    await page.getByLabel('Quick one, every day at').fill('21:30')
    await press('Remind me')
    await sees(/21:30 .*next on/)
    await looking.inspect('practice-reminders')
    const [download] = await Promise.all([page.waitForEvent('download'), press('Calendar file')])
    assert.include(await readFile(await download.path(), 'utf8'), 'SUMMARY:Practice: Quick one')
    await press('Remove reminder')
    await page.getByText('next on').waitFor({ state: 'hidden' })
  })

  it('speaks its cues without the node', async () => {
    await until('navigator.serviceWorker.controller !== null')
    await stage.did('one', ['stop'])
    await looking.page.reload()
    await press('Voice')
    await press('Begin')
    await until('heard.length >= 2')
  })
})
