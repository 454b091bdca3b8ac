import { spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createReadStream, existsSync, readFileSync } from 'node:fs'
import { appendFile, mkdir } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { FLAGS } from '../browser/chromium.ts'
import { selfMadeHttps } from '../helpers/network/https.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import type { Figure } from './figure.ts'

const MEGABYTES = 500

type Send = (method: string, params?: object, sessionId?: string) => Promise<any>

/** Playwright would watch the network, for which the browser keeps up to 200 MB of answers. This only sends commands. */
async function debuggerOf(profile: string): Promise<Send> {
  const file = `${profile}/DevToolsActivePort`
  const address = () => (existsSync(file) && /^(\d+)\n(.+)/.exec(readFileSync(file, 'utf8'))) || undefined
  const [, port, path] = await eventually('the browser listens', address)
  const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`)
  const waiting: ((result: unknown) => void)[] = []
  socket.addEventListener('message', ({ data }) => {
    const { id, result } = JSON.parse(data)
    waiting[id]?.(result)
  })
  await once(socket, 'open')
  return (method, params, sessionId) =>
    new Promise((resolve) => socket.send(JSON.stringify({ id: waiting.push(resolve) - 1, method, params, sessionId })))
}

/** The memory that the browser's processes own, in MB. Files that Linux only caches do not count. */
async function memoryOf(send: Send): Promise<number> {
  const { processInfo } = await send('SystemInfo.getProcessInfo')
  const kibibytes = processInfo.flatMap(({ id }) => {
    try {
      return [...readFileSync(`/proc/${id}/smaps_rollup`, 'utf8').matchAll(/^Pss_(?:Anon|Shmem): +(\d+)/gm)]
    } catch {
      return []
    }
  })
  return kibibytes.reduce((sum, [, count]) => sum + Number(count) * 0.001024, 0)
}

async function linkToLargeFile(stage: Stage, env: NodeJS.ProcessEnv): Promise<{ url: string; hash: string }> {
  await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
  await stage.runApart('one', [], { env })
  await eventually('the cell answers', async () => (await stage.kairos('one', ['pin', 'ls'])).code === 0)
  await mkdir(stage.path('films'))
  const hash = createHash('sha256')
  for (let written = 0; written < MEGABYTES; written += 10) {
    const bytes = randomBytes(10_000_000)
    hash.update(bytes)
    await appendFile(stage.path('films', 'film'), bytes)
  }
  await stage.did('one', ['folder', 'add', stage.path('films')])
  const link = async () => (await stage.kairos('one', ['folder', 'link', 'films', 'film'])).stdout.trim() || undefined
  return { url: await eventually('the file is stored', link, 600_000), hash: hash.digest('hex') }
}

/** Downloads a large file through its link, and samples the browser's memory. */
export async function linkMemory(chromium: string): Promise<Figure> {
  const stage = await Stage.open()
  const [site, profile] = [await selfMadeHttps(stage.path('tls')), stage.path('profile')]
  const own = ['--headless', '--remote-debugging-port=0', `--user-data-dir=${profile}`]
  if (process.getuid?.() === 0) own.push('--no-sandbox')
  const browser = spawn(
    chromium,
    [...FLAGS, ...own, `--ignore-certificate-errors-spki-list=${site.spki}`, 'about:blank'],
    { stdio: 'ignore' },
  )
  const ended = once(browser, 'exit')
  try {
    const [{ url, hash }, send] = [await linkToLargeFile(stage, site.env), await debuggerOf(profile)]
    await send('Browser.setDownloadBehavior', { behavior: 'allow', downloadPath: stage.path('saved') })
    const { targetId } = await send('Target.createTarget', { url })
    const { sessionId } = await send('Target.attachToTarget', { targetId, flatten: true })
    const run = (expression: string) => send('Runtime.evaluate', { expression, userGesture: true }, sessionId)
    const isOffered = `document.querySelector('button')?.hidden === false`
    await eventually('the file is offered', async () => (await run(isOffered))?.result.value === true)
    const [samples, path, saved] = [[await memoryOf(send)], stage.path('saved', 'film'), createHash('sha256')]
    await run(`document.querySelector('button').click()`)
    await eventually(
      'the file is saved',
      async () => samples.push(await memoryOf(send)) > 0 && existsSync(path),
      900_000,
    )
    await pipeline(createReadStream(path), saved)
    if (saved.digest('hex') !== hash) throw new Error('the browser has saved other bytes')
    const name = `more memory in the browser for a link to ${MEGABYTES} MB`
    return { name, value: Math.max(...samples) - samples[0]!, unit: 'MB', target: '≤ 200' }
  } finally {
    browser.kill()
    await ended
    await stage.close()
  }
}
