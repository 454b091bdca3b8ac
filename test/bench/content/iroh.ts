import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'

const PACKAGE = '@number0/iroh'
const require = createRequire(import.meta.url)

type Request = { path: string } | { hash: string; from: unknown }
type Progress = (error: Error | null, progress?: { allDone?: { hash?: string } }) => void

/** @returns undefined when its package is neither installed nor on the NODE_PATH */
export function irohVersion(): string | undefined {
  try {
    return (require(`${PACKAGE}/package.json`) as { version: string }).version
  } catch {
    return undefined
  }
}

/** An iroh node in a process of its own, which runs this file. It ends with the namespace that it is started in. */
export class Iroh {
  readonly #child: ChildProcess
  readonly #address: unknown

  private constructor(child: ChildProcess, address: unknown) {
    this.#child = child
    this.#address = address
  }

  static async start(path: string): Promise<Iroh> {
    const child = fork(import.meta.filename, [path], { execArgv: ['--no-deprecation'] })
    return new Iroh(child, (await once(child, 'message'))[0])
  }

  /** @returns its hash */
  add(path: string): Promise<string> {
    return this.#ask({ path })
  }

  async download(hash: string, from: Iroh): Promise<void> {
    await this.#ask({ hash, from: from.#address })
  }

  async #ask(request: Request): Promise<string> {
    this.#child.send(request)
    return (await once(this.#child, 'message'))[0] as string
  }
}

async function serve(path: string): Promise<void> {
  const binding = require(PACKAGE)
  const node = await binding.Iroh.persistent(path, { ipv4Addr: '127.0.0.1:0', nodeDiscovery: 'None' })
  const onProgress: Progress = (error, progress) => {
    if (error !== null) throw error
    if (progress?.allDone) process.send?.(progress.allDone.hash ?? '')
  }
  process.on('message', (request: Request) => {
    const tag = binding.SetTagOption.auto()
    if ('path' in request) node.blobs.addFromPath(request.path, false, tag, { wrap: false }, onProgress)
    else node.blobs.download(request.hash, new binding.BlobDownloadOptions('Raw', [request.from], tag), onProgress)
  })
  process.send?.(await node.net.nodeAddr())
}

if (import.meta.main) await serve(process.argv[2]!)
