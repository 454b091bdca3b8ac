import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { expect } from 'chai'
import { Servers } from '../../../../../node/extras/compute/models/engines/servers.ts'
import { installFakeLlama, listen } from '../../../../helpers/compute/model-servers.ts'
import { eventually } from '../../../../helpers/processes.ts'
import { tinyLlama } from '../../../../helpers/compute/model-files.ts'
import { inFull } from '../../../../helpers/in-full.ts'

describe('an MLX server', () => {
  it('gets no field and no part of a message that could name a file', async () => {
    const mlx = await listen(async (request, response) => {
      response.end(JSON.stringify(request.method === 'GET' ? { data: [{ id: 'm' }] } : await json(request)))
    })
    const servers = new Servers({ mlx_url: mlx.url }, () => 0)
    const sent = (request) => Array.fromAsync(servers.run('m', { type: 'chat', request }, new AbortController().signal))
    try {
      const messages = [{ role: 'user', content: [{ type: 'text', text: 'hi' }] }]
      const known = { model: 'm', messages, temperature: 0, top_k: 4 }
      expect(await sent({ ...known, store: false })).to.deep.equal([known])
      const naming = { ...known, adapters: 'some/folder', draft_model: 'other' }
      expect(await sent(naming).catch(String)).to.include('does not support adapters, draft_model')
      const image = [{ role: 'user', content: [{ type: 'image_url', image_url: { url: 'some/file' } }] }]
      expect(await sent({ ...known, messages: image }).catch(({ code }) => code)).to.equal('E_MODEL_INPUT')
    } finally {
      await mlx.close()
    }
  })
})

describe('an Ollama server', () => {
  let ollama, received
  before(async () => {
    ollama = await listen(async (request, response) => {
      if (request.method === 'GET') return void response.end('{"data":[{"id":"m"}]}')
      received = await json(request)
      const message = received.think === false ? { content: 'Paris' } : { content: '', thinking: 'Hm' }
      response.end(JSON.stringify({ message, done: true }))
    })
  })
  after(() => ollama.close())
  async function ask(fields) {
    const job = { type: 'chat', request: { model: 'm', messages: [{ role: 'user', content: 'hi' }], ...fields } }
    const answers = new Servers({ ollama_url: ollama.url }, () => 0).run('m', job, new AbortController().signal)
    return (await Array.fromAsync(answers))[0].choices[0]
  }

  it('passes on the thoughts of a model, and can be told not to think', async () => {
    expect((await ask({})).message).to.include({ reasoning: 'Hm' })
    expect((await ask({ stream: true })).delta).to.include({ reasoning_content: 'Hm' })
    expect((await ask({ reasoning_effort: 'none' })).message).to.eql({ role: 'assistant', content: 'Paris' })
  })

  it('gets each parameter that it can honour, and the others are refused by name', async () => {
    await ask({ top_k: 4, max_tokens: 8, n: 1, user: 'u', tools: [{}], tool_choice: 'none', reasoning_effort: 'low' })
    expect(received).to.deep.include({ options: { top_k: 4, num_predict: 8 }, think: 'low' })
    expect(received).not.to.have.property('tools')
    const refused = {
      n: 2,
      logit_bias: { 1: 5 },
      tool_choice: 'required',
      reasoning_effort: 'x',
      logprobs: true,
      odd: 1,
    }
    for (const [field, value] of Object.entries(refused))
      expect(await ask({ [field]: value }).catch(String)).to.match(new RegExp(`does not support.* ${field}`))
  })

  it('accepts the fields of ordinary clients that cannot change an answer', async () => {
    await ask({})
    const plain = received
    await ask({ store: true, user: 'u', n: 1, functions: [], tools: [], parallel_tool_calls: false, audio: null })
    expect(received).to.deep.equal(plain)
    await ask({
      stream_options: { include_usage: true },
      logit_bias: {},
      stop: null,
      response_format: { type: 'text' },
    })
    expect(received).to.deep.equal(plain)
  })
})

describe('llama-server', () => {
  inFull.it('leaves no directory behind when its node is killed', async () => {
    const root = await mkdtemp(join(tmpdir(), 'kairos-'))
    const [temporary, file] = [join(root, 'tmp'), join(root, 'tiny.gguf')]
    await Promise.all([mkdir(temporary), writeFile(file, tinyLlama())])
    const init = { program: join(await installFakeLlama(root), 'llama-server'), file, context: 256 }
    const source = `const { startLlama } = await import('${import.meta.resolve('../../../../../node/extras/compute/models/engines/llama.ts')}')
      await startLlama(${JSON.stringify(init)}, new AbortController().signal)
      console.log('ready')`
    const env = { ...process.env, TMPDIR: temporary }
    const node = spawn(process.execPath, ['--input-type=module', '-e', source], {
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    const left = async () => (await readdir(temporary)).filter((name) => name.startsWith('kairos-llama-'))
    try {
      await once(node.stdout, 'data')
      expect(await left()).to.have.length(1)
      node.kill('SIGKILL')
      await eventually('the directory is gone', async () => (await left()).length === 0)
    } finally {
      node.kill('SIGKILL')
      await rm(root, { recursive: true, force: true })
    }
  })
})
