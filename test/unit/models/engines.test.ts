import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { expect } from 'chai'
import { Servers } from '../../../node/models/engines/servers.ts'
import { installFakeLlama, listen } from '../../helpers/model-servers.ts'
import { eventually } from '../../helpers/processes.ts'
import { tinyLlama } from '../../helpers/model-files.ts'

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
      expect(await sent({ ...known, adapters: 'some/folder', draft_model: 'other' })).to.deep.equal([known])
      const image = [{ role: 'user', content: [{ type: 'image_url', image_url: { url: 'some/file' } }] }]
      expect(await sent({ ...known, messages: image }).catch(({ code }) => code)).to.equal('E_MODEL_INPUT')
    } finally {
      await mlx.close()
    }
  })
})

describe('llama-server', () => {
  it('leaves no directory behind when its node is killed', async () => {
    const root = await mkdtemp(join(tmpdir(), 'kairos-'))
    const [temporary, file] = [join(root, 'tmp'), join(root, 'tiny.gguf')]
    await Promise.all([mkdir(temporary), writeFile(file, tinyLlama())])
    const init = { program: join(await installFakeLlama(root), 'llama-server'), file, context: 256 }
    const source = `const { startLlama } = await import('${import.meta.resolve('../../../node/models/engines/llama.ts')}')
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
