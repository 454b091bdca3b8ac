import { createReadStream, existsSync } from 'node:fs'
import { lstat, mkdir, readdir, readlink, realpath, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { StringDecoder } from 'node:string_decoder'
import { kairos } from '../../../../protocols/shared/advice.ts'
import type { Io } from '../../../base/cli/io.ts'
import { readBytes } from '../../../base/cli/read-text.ts'
import { printableLines } from '../../../base/cli/text.ts'
import { localEntries } from '../../../files/content/index.ts'
import { isModule, Sandbox, type InputEntry, type Source, type Task } from '../sandbox/index.ts'
import { invalid, isLocal, readProgram } from './cli-files.ts'
import { asFile, cidOf, resultCid, type Exited } from './results.ts'
import type { JobRequest } from './routes.ts'
import { MIB, seedOf } from './spec.ts'
import { failureOf } from './text.ts'

const MAX_PIPED_BYTES = 256 * MIB

/** Serves a job's reads from the files that were named. A worker gets numbers, so it cannot name another path. */
class LocalSource implements Source {
  readonly program: () => Promise<Uint8Array>
  readonly #known: (string | Buffer)[] = []

  constructor(program: Uint8Array) {
    this.program = async () => program
  }

  async input(name: string, path: string, io: Io): Promise<InputEntry> {
    if (!(await isLocal(path)))
      throw invalid(`--local reads only local files, not ${path}`, `fetch it with ${kairos('get')}`)
    const real = path === '-' ? undefined : await realpath(path).catch(() => {})
    const stats = real === undefined ? undefined : await lstat(real)
    if (stats?.isFile() || stats?.isDirectory()) return this.#entry(name, real!)
    const bytes = await readBytes(io, path, MAX_PIPED_BYTES, { hint: 'use a file instead of a pipe' })
    return { name, type: 'file', size: bytes.length, ref: `${this.#known.push(bytes)}` }
  }

  async list(ref: string): Promise<InputEntry[]> {
    const path = this.#known[Number(ref) - 1] as string
    return Promise.all((await readdir(path)).map((name) => this.#entry(name, join(path, name))))
  }

  async read(ref: string, start: number, length: number): Promise<Uint8Array> {
    const known = this.#known[Number(ref) - 1]!
    if (typeof known !== 'string') return known.subarray(start, start + length)
    return buffer(createReadStream(known, { start, end: start + length - 1 }))
  }

  /** The CID that the input has when `job run` adds it to a node. */
  cidOf({ ref }: InputEntry, signal: AbortSignal): Promise<string> {
    const known = this.#known[Number(ref) - 1]!
    const options = { recursive: true, wrap: false, hidden: true, dereference: false, signal, note() {} }
    return cidOf(typeof known === 'string' ? localEntries([known], options) : asFile(known), signal)
  }

  /** A symbolic link is shown as a link and never followed here. */
  async #entry(name: string, path: string): Promise<InputEntry> {
    const stats = await lstat(path)
    if (stats.isSymbolicLink()) return { name, type: 'symlink', size: 0, ref: '0', target: await readlink(path) }
    return {
      name,
      type: stats.isDirectory() ? 'directory' : 'file',
      size: stats.size,
      ref: `${this.#known.push(path)}`,
    }
  }
}

async function save({ out }: Exited, directory: string): Promise<void> {
  for (const { path, bytes, link } of out) {
    const target = join(directory, path.slice('out'.length))
    if (bytes !== undefined) await writeFile(target, bytes, { flag: 'wx', mode: 0o600 })
    else if (link !== undefined) await symlink(link, target)
    else await mkdir(target, { recursive: path === 'out', mode: 0o700 })
  }
}

/** Gives the job the seed that it has in a cell. That takes reading all inputs, so a program that cannot use it gets zeros. */
async function localSeed(source: LocalSource, task: Task, signal: AbortSignal): Promise<Uint8Array | undefined> {
  const { args, env, memoryBytes, outputBytes, fuel } = task
  const program = await source.program()
  if (!isModule(program) || !Buffer.from(program).includes('random_get')) return new Uint8Array(16)
  const inputs: Record<string, string> = {}
  for (const input of task.inputs) inputs[input.name] = await source.cidOf(input, signal)
  const optional = { ...(task.stdin && { stdin: await source.cidOf(task.stdin, signal) }), ...(fuel && { fuel }) }
  return seedOf({
    v: 1,
    program: await cidOf(asFile(program), signal),
    args,
    env,
    inputs,
    memoryBytes,
    outputBytes,
    ...optional,
  })
}

/** Runs a job on this machine, without a node. */
export async function runLocally(io: Io, request: JobRequest, directory: string | undefined): Promise<void> {
  const { signal } = io
  const { args, env, memoryBytes, outputBytes, fuel } = request
  if (directory !== undefined && existsSync(directory))
    throw invalid(`${directory} exists already`, 'give a new directory')
  const source = new LocalSource(await readProgram(request.program))
  const inputs = await Promise.all(Object.entries(request.inputs).map(([name, path]) => source.input(name, path, io)))
  const stdin = request.stdin === undefined ? undefined : await source.input('', request.stdin, io)
  if (stdin?.type === 'directory') throw invalid(`${request.stdin} is a directory`, 'give --stdin a file')
  const sandbox = new Sandbox()
  const decoder = new StringDecoder()
  const onLog = (bytes: Uint8Array): unknown => io.stderr.write(printableLines(decoder.write(bytes)))
  const task = { programKey: '', args, env, stdin, inputs, memoryBytes, outputBytes, fuel }
  const options = { source, signal, onLog, timeLimitMs: 1000 * request.timeLimitSeconds }
  const seed = request.random ? undefined : await localSeed(source, task, signal)
  const outcome = await sandbox.run({ ...task, seed }, options).finally(() => sandbox.stop())
  if ('cause' in outcome) throw failureOf({ state: 'failed', cause: outcome.cause, reason: outcome.message })
  const { exitCode, stdout, runtime } = outcome
  // This also refuses names that would be unsafe on a disk.
  const result = await resultCid(outcome, signal)
  if (directory !== undefined) await save(outcome, directory)
  const state = exitCode === 0 ? 'done' : 'failed'
  if (io.flags.json)
    await io.document({ state, result, runtime, exitCode, stdout: Buffer.from(stdout).toString() }, () => '')
  else await io.write(stdout)
  if (exitCode !== 0) throw failureOf({ state, cause: 'exit', reason: `the program exited with code ${exitCode}` })
  if (!io.flags.json) io.note(`result ${result}`)
}
