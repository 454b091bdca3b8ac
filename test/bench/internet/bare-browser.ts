import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { findChromium } from '../../browser/chromium.ts'
import type { Host } from '../../internet/harness/index.ts'

/** The longest wait for an element, which covers the upload of a large file. */
const FIND_MS = 600_000

export type BareBrowser = Awaited<ReturnType<typeof bareBrowserOn>>

/** Playwright makes the browser copy each WebSocket message to it, which costs time and memory. This only sends commands. */
export async function bareBrowserOn(host: Host, spki: string) {
  const program = findChromium()
  if (program === undefined) throw new Error('no Chromium on the PATH: apt install chromium')
  const flags = ['--headless', '--no-sandbox', '--no-proxy-server', '--disable-gpu', '--remote-debugging-pipe']
  const own = [`--user-data-dir=${host.path}.profile`, `--ignore-certificate-errors-spki-list=${spki}`, '--lang=en-US']
  const stdio = ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] as never
  const child = host.spawn([program, ...flags, ...own, '--window-size=390,844', 'about:blank'], {
    stdio,
    detached: true,
  })
  const [commands, answers, ended] = [child.stdio[3] as Writable, child.stdio[4] as Readable, once(child, 'exit')]
  const waiting: ((result: unknown) => void)[] = []
  let unread = ''
  answers.setEncoding('utf8').on('data', (text: string) => {
    const messages = (unread + text).split('\0')
    unread = messages.pop()!
    for (const { id, result } of messages.map((message) => JSON.parse(message))) waiting[id]?.(result)
  })
  const ask = (method: string, params: object, sessionId?: string): Promise<any> =>
    new Promise((resolve) =>
      commands.write(`${JSON.stringify({ id: waiting.push(resolve) - 1, method, params, sessionId })}\0`),
    )
  await ask('Browser.setDownloadBehavior', { behavior: 'allow', downloadPath: host.path })
  const { targetId } = await ask('Target.createTarget', { url: 'about:blank' })
  const { sessionId } = await ask('Target.attachToTarget', { targetId, flatten: true })
  const send = (method: string, params: object) => ask(method, params, sessionId)
  return {
    send,
    /** The id of the process group that the browser leads. */
    group: child.pid!,
    /** Waits until an element has this text, and then runs `then` on it. @returns the id of the element */
    async find(selector: string, text: string, then = ''): Promise<string> {
      const expression = `new Promise(function look(resolve, reject) {
        const found = [...document.querySelectorAll('${selector}')].find((one) => one.textContent.includes('${text}'))
        if (found !== undefined) resolve((found${then}, found))
        else if (Date.now() > ${Date.now() + FIND_MS}) reject(document.body.innerText)
        else setTimeout(look, 50, resolve, reject)
      })`
      for (;;) {
        // A navigation ends the call without a result.
        const answer = await send('Runtime.evaluate', { expression, awaitPromise: true, userGesture: true })
        if (answer?.exceptionDetails) throw new Error(`the page shows no "${text}", but: ${answer.result.value}`)
        if (answer !== undefined) return answer.result.objectId
      }
    },
    async close(): Promise<void> {
      process.kill(-child.pid!, 'SIGKILL')
      await ended
    },
  }
}
