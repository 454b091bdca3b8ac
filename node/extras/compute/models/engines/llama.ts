import { spawn, type ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { accessSync, constants, createReadStream, statSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer, type AddressInfo } from 'node:net'
import { delimiter, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { startOrphanGuard } from '../../../../base/host/orphan-guard.ts'
import { temporaryParent } from '../../../../base/storage/temporary.ts'
import { readHeader } from '../formats/parse.ts'
import { engineEnvironment, watchProcess, type Engine } from './engine.ts'
import { askJson, runOpenAi, type Server } from './http.ts'
import { programName } from '../../../../base/system/names.ts'
import { IS_WINDOWS, MAX_SOCKET_BYTES } from '../../../../base/system/system.ts'

/** The requests that one server works on at once. Each has a whole context of its own. */
export const CHAT_SLOTS = 2
const LOAD_TIMEOUT_MS = 600_000

/** @param directory - replaces the PATH, as `models.llama_path` does */
export function findProgram(
  program: 'llama-server' | 'llama-quantize' | 'espeak-ng',
  directory: string | undefined,
): string | undefined {
  const directories = directory === undefined ? (process.env['PATH'] ?? '').split(delimiter) : [directory]
  return directories
    .filter(Boolean)
    .map((one) => join(one, programName(program)))
    .find(isExecutable)
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return statSync(file).isFile()
  } catch {
    return false
  }
}

export const LLAMA_ADVICE =
  'install llama.cpp with `brew install llama.cpp` or `conda install -c conda-forge llama.cpp`; if its programs are not ' +
  `on the node’s PATH, run ${kairos('config set models.llama_path DIR')} and restart the node`

/**
 * Starts a program of llama.cpp that ends with the node, even after `kill -9`.
 *
 * @param socketPath - in that case it is removed too, with its directory
 */
export function spawnLlama(
  program: string,
  args: string[],
  extraEnv: NodeJS.ProcessEnv = {},
  socketPath = '',
): ChildProcess {
  const child = spawn(program, args, {
    env: { ...engineEnvironment(), ...extraEnv },
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  if (child.pid === undefined) return child
  const guard = startOrphanGuard(child.pid, socketPath)
  child.once('exit', () => guard?.kill('SIGKILL'))
  return child
}

interface LlamaInit {
  program: string
  file: string
  isEmbedding: boolean
  context: number
}

/** Starts one llama-server that only this node can use, and waits until it has loaded the model. */
export async function startLlama(init: LlamaInit, signal: AbortSignal): Promise<Engine> {
  const args = await argumentsOf(init)
  const directory = await mkdtemp(join(temporaryParent(), 'kairos-llama-'))
  const [socketPath, key] = [join(directory, 'api.sock'), randomBytes(32).toString('hex')]
  const { flags, ...address } = await addressOf(socketPath)
  const server: Server = { name: 'llama-server', ...address, key }
  const child = spawnLlama(init.program, [...args, ...flags], { LLAMA_API_KEY: key }, socketPath)
  let failure: CodedError | undefined
  const ended = watchProcess(child, 'llama-server').then(async (error) => {
    failure = error
    await rm(directory, { recursive: true, force: true }).catch(() => undefined)
    return error
  })
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL')
    await ended
  }
  const deadline = anySignal([signal, AbortSignal.timeout(LOAD_TIMEOUT_MS)])
  while ((await askJson(server, '/health', undefined, deadline).catch(() => undefined)) === undefined) {
    if (failure !== undefined) throw failure
    if (deadline.aborted) {
      await stop()
      throw signal.reason ?? new CodedError('E_ENGINE', 'llama-server did not load the model within ten minutes')
    }
    await sleep(50)
  }
  return { pid: child.pid, ended, stop, run: (job, cancelled) => runOpenAi(server, 'model', job, cancelled) }
}

/** Where no Unix socket can be used, the server gets a port on loopback, and only its key protects it. */
async function addressOf(socketPath: string): Promise<{ url: string; socketPath?: string; flags: string[] }> {
  if (!IS_WINDOWS && Buffer.byteLength(socketPath) <= MAX_SOCKET_BYTES)
    return { url: 'http://localhost', socketPath, flags: ['--host', socketPath] }
  const probe = createServer().listen(0, '127.0.0.1')
  await once(probe, 'listening')
  const { port } = probe.address() as AddressInfo
  await once(probe.close(), 'close')
  return { url: `http://127.0.0.1:${port}`, flags: ['--host', '127.0.0.1', '--port', `${port}`] }
}

async function argumentsOf({ file, isEmbedding, context }: LlamaInit): Promise<string[]> {
  const slots = isEmbedding ? 1 : CHAT_SLOTS
  const common = ['--model', file, '--offline', '--no-webui', '--no-slots', '--no-context-shift', '--cache-ram', '0']
  const sized = [...common, '--parallel', `${slots}`, '--ctx-size', `${slots * context}`]
  if (!isEmbedding) return sized
  const chunks = createReadStream(file)
  const { header } = await readHeader(file, statSync(file).size, chunks[Symbol.asyncIterator]()).finally(() =>
    chunks.destroy(),
  )
  // An embedding is computed from a single batch, so the batch must hold the whole context.
  const batch = ['--batch-size', `${context}`, '--ubatch-size', `${context}`]
  return [...sized, '--embeddings', ...batch, ...(header.hasPooling === true ? [] : ['--pooling', 'mean'])]
}
