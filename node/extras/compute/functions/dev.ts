// `kairos function dev`: one function, served from its files by the command itself.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { statSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { basename, dirname, join } from 'node:path'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { printable } from '../../../base/cli/text.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { covers, parseRights } from '../../../base/http/right-list.ts'
import { Fetcher } from '../agents/index.ts'
import { holdEsbuild, packScript } from '../sandbox/index.ts'
import { Assets } from './assets.ts'
import type { Reach } from './calls.ts'
import { readAssets } from './cli-assets.ts'
import { programOf, type Bundle } from './messages.ts'
import { refuse } from './response.ts'
import { trySkill } from './routes.ts'
import { FunctionServer, type Loaded } from './server.ts'
import { rightsOf } from './store.ts'

const NAME = 'dev'
const POLL_MS = 300

interface Options extends Pick<Bundle, 'kv' | 'cpuMs'> {
  port: number
  assets: string | undefined
  allow: string[]
  env: Record<string, string>
  secrets: Record<string, string>
}

/** Skills go to the node, which is needed only when the script uses one. */
function reachOf(io: Io, allow: string[]): Omit<Reach, 'program'> {
  const rights = parseRights(allow)
  return {
    caller: { name: 'the function', right: 'admin', may: (action, resource) => covers(rights, action, resource) },
    fetcher: new Fetcher(),
    perform: async (call) => (await createClient(io).ask(trySkill, { allow, ...call })).value,
  }
}

async function listen(functions: FunctionServer, port: number): Promise<Server> {
  const server = createServer((incoming, outgoing) => {
    const { host = '' } = incoming.headers
    // Another website could otherwise point its own name at this port.
    if (!/^(127\.0\.0\.1|([\w-]+\.)*localhost)(:\d+)?$/.test(host)) return refuse(outgoing, 421)
    void functions.serve(NAME, `http://${host}`, incoming, outgoing)
  })
  try {
    await once(server.listen(port, '127.0.0.1'), 'listening')
    return server
  } catch (cause) {
    const code = codeOf(cause) === 'EADDRINUSE' ? 'E_PORT_TAKEN' : 'E_LISTEN'
    throw new CodedError(code, `cannot listen on port ${port}: ${messageOf(cause)}`, {
      hint: 'choose another one with --port',
      cause,
    })
  }
}

/** Polling also notices an editor that replaces a file, and works on every file system. */
function stampOf(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false })
  return `${stats?.mtimeMs} ${stats?.size}`
}

/** Runs until the command is interrupted. A version that cannot be loaded leaves the one before it in place. */
export async function develop(io: Io, file: string, options: Options): Promise<void> {
  const { port, env, secrets, kv, cpuMs } = options
  const reach = reachOf(io, rightsOf(options))
  const stamps = new Map<string, string>()
  let loaded: Loaded
  const log = (_: string, text: string): void => void io.row({ text }, () => printable(text))
  const functions = new FunctionServer({ now: machineTime, find: async () => loaded, log })
  async function load(): Promise<void> {
    for (const path of stamps.keys()) stamps.set(path, stampOf(path))
    const watch = (path: string): unknown => stamps.has(path) || stamps.set(path, stampOf(path))
    const script = await packScript(file, (name) => watch(join(dirname(file), name)))
    const assets = options.assets === undefined ? undefined : readAssets(options.assets, watch)
    const program = programOf(randomUUID(), { script, assets, env, secrets, kv, cpuMs, decodes: true })
    await functions.check(NAME, program)
    loaded = { ...reach, assets: assets && (await Assets.of(assets)), program }
  }
  let server: Server | undefined
  const releaseEsbuild = holdEsbuild()
  try {
    await load()
    server = await listen(functions, port)
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
    await io.row({ url }, () => printable(`serving ${basename(file)} at ${url}`))
    for (; !io.signal.aborted; await rest(POLL_MS, io.signal)) {
      if ([...stamps].every(([path, stamp]) => stampOf(path) === stamp)) continue
      const outcome = await load().then(
        () => `reloaded ${basename(file)}`,
        (error: unknown) => `not reloaded: ${messageOf(error)}`,
      )
      log(NAME, outcome)
    }
    io.signal.throwIfAborted()
  } finally {
    server?.close().closeAllConnections()
    releaseEsbuild()
    reach.fetcher.stop()
    await functions.stop()
  }
}
