import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { RealCell } from '../cell/cell.ts'
import { mockHub, mockOllama } from './model-servers.ts'

/**
 * Gives a suite three nodes and a mock hub. No node has an engine until a test installs one in `llama-NODE`, and `c` has
 * an Ollama server. Commands run at `a`.
 */
export function modelCell() {
  let cell: RealCell
  let hub: Awaited<ReturnType<typeof mockHub>>
  let ollama: Awaited<ReturnType<typeof mockOllama>>
  const path = (...names: string[]) => cell.stage.path(...names)
  const model = (...args: string[]) => cell.stage.kairos('a', ['model', ...args], { env: { HF_ENDPOINT: hub.url } })
  const json = async (...args: string[]) => {
    const { code, stdout, stderr } = await model(...args, '--json')
    expect(code, stderr).to.equal(0)
    return JSON.parse(stdout)
  }
  const refused = async (...args: string[]) => {
    const { code, stderr } = await model(...args)
    return `${code} ${stderr}`
  }
  const envOf = (name: string) => ({
    KAIROS_MODELS_LLAMA_PATH: path(`llama-${name}`),
    KAIROS_CONTENT_QUOTA_BYTES: '100000000',
    ...(name === 'c' && { KAIROS_MODELS_OLLAMA_URL: ollama.url }),
  })
  const folder = async (name: string, files: Record<string, Buffer | string>) => {
    await mkdir(path(name), { recursive: true })
    for (const [file, bytes] of Object.entries(files)) await writeFile(path(name, file), bytes)
    return path(name)
  }
  async function http(route: string, body?: object, { token = '', signal = undefined, node = 'a' } = {}) {
    const [url, own] = await Promise.all(
      ['api', 'api.token'].map(async (file) => (await readFile(path(node, file), 'utf8')).trim()),
    )
    const headers = { authorization: `Bearer ${token || own}`, 'content-type': 'application/json' }
    return fetch(url + route, { headers, signal, ...(body && { method: 'POST', body: JSON.stringify(body) }) })
  }
  const chat = (content: string, more = {}, options = {}) =>
    http('/v1/chat/completions', { model: 'tiny', messages: [{ role: 'user', content }], ...more }, options)
  const loaded = async (name = 'tiny') =>
    (await json('ps')).members.flatMap(({ node, loaded }) =>
      loaded.filter((one) => one.name === name).map((one) => ({ node, ...one })),
    )

  before(async () => {
    ;[hub, ollama, cell] = await Promise.all([mockHub(), mockOllama(), RealCell.of(3)])
    for (const name of 'abc') {
      await cell.end(name)
      await cell.run(name, { env: envOf(name) })
    }
    await cell.acquainted()
    await cell.leader()
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => Promise.all([cell?.close(), hub?.close(), ollama?.close()]))

  return { cell: () => cell, hub: () => hub, path, model, json, refused, envOf, folder, http, chat, loaded }
}
