/** The controller reaches the node as any program does: through the `kairos` command and the API. */
import { spawn, type ChildProcess } from 'node:child_process'
import { createClient, type Client } from '../../../node/base/cli/client.ts'
import { createIo } from '../../../node/base/cli/io.ts'
import { JSON_TYPE, type DocumentOf, type GivenParams, type Route } from '../../../node/base/http/route.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'

const TIMEOUT_MS = 20_000
const KEPT_CHARS = 16_384

export interface Run {
  child: ChildProcess
  /** Resolves with the output, or rejects with the command's error. */
  ended: Promise<string>
}

export class Kairos {
  readonly #bin: string

  /** @param bin - the path of `node/bin.js` */
  constructor(bin: string) {
    this.#bin = bin
  }

  /** `kairos run` stops cleanly when its IPC channel closes, on every system and even if this process is killed. */
  start(args: string[], env: NodeJS.ProcessEnv = {}): Run {
    const child = spawn(process.execPath, [this.#bin, '--json', ...args], {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      windowsHide: true,
    })
    const [stdout, stderr] = [child.stdout!, child.stderr!].map(async (stream) => {
      let text = ''
      stream.setEncoding('utf8').on('data', (more: string) => (text = (text + more).slice(-KEPT_CHARS)))
      await new Promise((resolve) => stream.once('close', resolve))
      return text
    })
    const exit = new Promise((resolve, reject) => child.once('exit', resolve).on('error', reject))
    const ended = exit.then(async (code) => (code === 0 ? stdout! : Promise.reject(errorIn(await stderr!))))
    return { child, ended }
  }

  async command<Document>(...args: string[]): Promise<Document> {
    return JSON.parse(await this.start(args).ended) as Document
  }

  /** Each client reads the node's address and token again, because both change when the node restarts. */
  client(signal = AbortSignal.timeout(TIMEOUT_MS)): Client {
    return createClient(createIo(process, () => ({ progress: false }), signal))
  }

  /** Routes are imported as types, so that their schemas stay out of this process. */
  get<R extends Route>(path: R['path'], params?: GivenParams<R>): Promise<DocumentOf<R>> {
    return this.client().ask<R>({ method: 'GET', path, accepts: [] }, params)
  }

  post<R extends Route>(path: R['path'], params: GivenParams<R>): Promise<DocumentOf<R>> {
    return this.client().ask<R>({ method: 'POST', path, accepts: [JSON_TYPE] }, params)
  }
}

/** The error is the last line, after the node's log. */
function errorIn(stderr: string): CodedError {
  const line = stderr.split('\n').findLast((one) => one.startsWith('{"error":{"code"'))
  if (line === undefined) return new CodedError('E_INTERNAL', stderr.trim().slice(-400) || 'the node was ended')
  const { code, message, hint, details } = JSON.parse(line).error
  return new CodedError(code, message, { hint, details })
}
