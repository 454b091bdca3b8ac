import { expect } from 'chai'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { bundle } from '../../bootstrap/build/bundle.js'
import { tinyLlama } from '../helpers/compute/model-files.ts'
import { eventually, isRunning, LONG_WORK, Stage } from '../helpers/processes.ts'
import { installPackages } from '../interop/npm.ts'
import {
  FROM_HUB,
  llamaServer,
  onnxPackages,
  PUBLISHED,
  SENTENCES,
  similarities,
  smolGguf,
  startPair,
} from './real-models.ts'

describe('real models through the official openai client', function () {
  this.timeout(LONG_WORK.timeoutMs)
  let stage: Stage
  let pair: Awaited<ReturnType<typeof startPair>>
  let openai
  const failure = (asked: Promise<unknown>) =>
    asked.then(
      () => 'answered',
      ({ status, code }) => `${status} ${code}`,
    )

  before(async () => {
    await bundle()
    stage = await Stage.open()
    pair = await startPair(stage)
    const { default: OpenAI } = await (await installPackages('openai@7.83.0')).load('openai')
    openai = new OpenAI({ baseURL: pair.url, apiKey: pair.token, maxRetries: 0 })
  })
  after(() => stage?.close())

  it('MiniLM gives the published similarities, and refuses a text that is too long', async () => {
    await stage.did('front', ['model', 'pull', 'Xenova/all-MiniLM-L6-v2', '--name', 'minilm'], FROM_HUB)
    expect((await stage.kairos('front', ['model', 'embed', 'minilm', 'a'])).stderr).to.match(
      /npm install --prefix .* onnxruntime-node/,
    )
    await mkdir(stage.path('back', 'engines'))
    await symlink(await onnxPackages(), stage.path('back', 'engines', 'node_modules'))
    const { data } = await openai.embeddings.create({ model: 'minilm', input: SENTENCES })
    const found = similarities(data.map(({ embedding }) => embedding))
    console.log(`      similarities: ${found.map((value) => value.toFixed(5)).join(', ')}`)
    found.forEach((value, at) => expect(value).to.be.closeTo(PUBLISHED[at], 0.001))
    const embed = (words: number) => openai.embeddings.create({ model: 'minilm', input: 'word '.repeat(words) })
    expect((await embed(510)).usage.prompt_tokens).to.equal(512)
    expect(await failure(embed(511))).to.equal('400 context_length_exceeded')
  })

  it('llama-server embeds, and refuses what exceeds the context', async () => {
    llamaServer()
    for (const [name, isEmbedding] of [
      ['tiny', false],
      ['vectors', true],
    ] as const) {
      await writeFile(stage.path(`${name}.gguf`), tinyLlama(name, { isEmbedding }))
      await stage.did('front', ['model', 'add', stage.path(`${name}.gguf`)])
    }
    const embed = (input: string) => openai.embeddings.create({ model: 'vectors', input })
    const chat = (content, more = {}) =>
      openai.chat.completions.create({ model: 'tiny', messages: [{ role: 'user', content }], ...more })
    expect((await embed('hello')).data[0].embedding).to.have.length(32)
    for (const ask of [embed, chat, (text) => chat(text, { stream: true })])
      expect(await failure(ask('x'.repeat(300)))).to.equal('400 context_length_exceeded')
    expect(await failure(chat(5))).to.equal('400 E_MODEL_INPUT')
    expect(await failure(chat('a', { temperature: 0, max_tokens: 1, tools: 'x' }))).to.equal('400 E_MODEL_INPUT')
    expect((await chat('hello', { temperature: 0 })).choices[0].finish_reason).to.equal('length')
    expect((await stage.kairos('back', ['model', 'quantize', 'tiny', 'Q9'])).stderr).to.include(
      'does not know the type',
    )
  })

  it('SmolLM2 is quantised and answers, with and without streaming', async () => {
    llamaServer()
    const file = await smolGguf(stage, 'back')
    const original = await stage.json('back', ['model', 'add', file, '--name', 'smol'], LONG_WORK)
    const { manifest } = await stage.json('back', ['model', 'quantize', 'smol', 'Q8_0'], LONG_WORK)
    expect(manifest).to.include({ quantisation: 'Q8_0', parent: original.cid })
    const messages = [{ role: 'user', content: 'What is the capital of France?' }]
    const request = { model: 'smol', messages, max_tokens: 10, temperature: 0 }
    expect((await openai.chat.completions.create(request)).choices[0].message.content).to.include('Paris')
    const streamed = await openai.chat.completions.stream(request).finalChatCompletion()
    expect(streamed.choices[0].message.content).to.include('Paris')
    expect((await openai.models.list()).data.map(({ id }) => id)).to.include('smol')
  })

  it('the engines end when their node is killed', async () => {
    const { members } = await stage.json('front', ['model', 'ps'])
    const pids = members.flatMap(({ loaded }) => loaded.map(({ pid }) => pid))
    expect(pids, 'the tests above have loaded no model').not.to.deep.equal([])
    pair.back.child.kill('SIGKILL')
    for (const pid of pids) await eventually(`engine ${pid} has ended`, async () => !(await isRunning(pid)))
  })
})
