/** Sends the calls of `node:fs` to the files in memory. Each asynchronous call is an event with a random delay. */
import { EventEmitter } from 'node:events'
import fs from 'node:fs'
import { dirname, join } from 'node:path'
import { callbackify } from 'node:util'
import { root as CHECKOUT } from '../../../../node/fresh-bundle.js'
import { after, currentTask, DEATH, later, outside, Scope, state, tester, unsimulated } from '../kernel.ts'
import { forbid, replace, wrap, type AnyFunction } from '../patch.ts'
import { CALLS, FIRST_DESCRIPTOR } from './calls.ts'
import { find, ROOT } from './tree.ts'

const WATCH_MS = 0.1

export const drawDiskDelayMs = (isSync = false): number =>
  isSync ? 0.5 + state.dice.exponential(2) : 0.02 + state.dice.exponential(0.1)

/** Counts a call to the disk, at which the process may die. */
export function enterDiskCall(): void {
  if (!currentTask().survivesCall()) throw DEATH
}

const isWithin = (path: string, directory: string): boolean => path === directory || path.startsWith(`${directory}/`)
const PROGRAM_DIRECTORIES = [CHECKOUT, fs.realpathSync(join(CHECKOUT, 'node_modules'))]

/** A process sees no real file but those of the program. The tester sees all of them outside the root. */
function isInMemory(file: unknown): boolean {
  if (typeof file === 'number') return file >= FIRST_DESCRIPTOR
  const path = String(file)
  if (isWithin(path, ROOT)) return true
  if (currentTask() === tester) return false
  return path === '/' || !PROGRAM_DIRECTORIES.some((one) => isWithin(path, one) || isWithin(one, path))
}

function callInMemory(name: string, args: unknown[]): unknown {
  enterDiskCall()
  if (args[0] instanceof Uint8Array) args[0] = Buffer.from(args[0]).toString()
  return (CALLS[name] ?? unsimulated(`fs.${name}`))(...args)
}

/** Node opens, reads or writes, and closes a small file in one native job. Here each step is a call, at which a process may die. */
function splitWholeFileJobs(binding: object): void {
  type Work = (file: fs.promises.FileHandle, data: Uint8Array) => Promise<unknown>
  const defineJob = (work: Work, hasMode: boolean) =>
    function (this: any, path: string, flags: number, mode: number, data: Uint8Array) {
      const perform = async (): Promise<unknown> => {
        const file = await fs.promises.open(path, flags, hasMode ? mode : undefined)
        return work(file, data).finally(() => file.close())
      }
      this.run = () => void perform().then((bytes) => this.ondone(null, bytes, -1), this.ondone)
    }
  replace(binding, {
    ReadFileJob: defineJob((file) => file.readFile(), false),
    WriteFileJob: defineJob((file, data) => file.writeFile(data), true),
  })
  // The functions with callbacks have kept the native classes.
  for (const name of ['readFile', 'writeFile'] as const)
    wrap(fs, name, (real, args) => (typeof args[0] === 'number' ? real : callbackify(fs.promises[name]))(...args))
}

/** Nearly every function of `node:fs` ends in this binding. */
function replaceBinding(): void {
  const { noDeprecation } = process
  process.noDeprecation = true
  const binding = (process as any).binding('fs')
  process.noDeprecation = noDeprecation ?? false
  const { kUsePromises, FSReqCallback } = binding

  function route(name: string, real: AnyFunction, args: any[]): unknown {
    const isSimulated = isInMemory(args[name === 'symlink' ? 1 : 0])
    const place = args.findIndex((arg) => arg === kUsePromises || arg instanceof FSReqCallback)
    if (place < 0) {
      // `realpathSync` looks at the type that the last real call has left here.
      if (isSimulated) binding.statValues[1] = 0
      return isSimulated ? callInMemory(name, args) : real(...args)
    }
    const request = args[place]
    const result = isSimulated
      ? later(drawDiskDelayMs(name.endsWith('sync')), 'file', () => callInMemory(name, args))
      : outside(0, 'real file', () => real(...args.with(place, kUsePromises)))
    if (request === kUsePromises) return result
    return void result.then(
      (value) => request.oncomplete(null, value),
      (error) => request.oncomplete(error),
    )
  }

  for (const name of Object.keys(binding).filter((key) => /^[a-z]/.test(key) && typeof binding[key] === 'function'))
    wrap(binding, name, (real, args) => route(name, real, args))
  splitWholeFileJobs(binding)
  replace(binding.FileHandle.prototype, {
    async close(this: { fd: number; releaseFD(): void }) {
      fs.closeSync(this.fd)
      this.releaseFD()
    },
  })
}

function watch(path: string, ...rest: any[]): EventEmitter {
  if (rest[0]?.recursive === true) unsimulated('a recursive watcher')
  const [{ inode }, scope, watcher] = [find(path, 'watch'), new Scope(), new EventEmitter()]
  const onChange = (type: string, name: string) =>
    after(WATCH_MS, 'watcher', () => watcher.emit('change', type, name), scope)
  const close = (): void => {
    inode.watchers!.delete(onChange)
    scope.owner.held.delete(watcher)
    watcher.removeAllListeners('change')
  }
  inode.watchers = (inode.watchers ?? new Set()).add(onChange)
  scope.owner.held.set(watcher, close)
  if (typeof rest.at(-1) === 'function') watcher.on('change', rest.at(-1))
  return Object.assign(watcher, { close, ref: () => watcher, unref: () => watcher })
}

async function opendir(path: string, options?: object) {
  const entries = await fs.promises.readdir(path, { ...options, withFileTypes: true })
  return {
    read: async () => entries.shift() ?? null,
    close: async () => undefined,
    async *[Symbol.asyncIterator]() {
      yield* entries
    },
  }
}

/** Node's own `cpSync` works in C++. This one also copies between memory and the real disk, and skips sockets. */
function cpSync(from: string, to: string, options: fs.CopySyncOptions = {}): void {
  if (options.filter?.(from, to) === false) return
  const stats = fs.lstatSync(from)
  const mode = stats.mode & 0o777
  fs.mkdirSync(dirname(to), { recursive: true })
  if (stats.isSymbolicLink()) fs.symlinkSync(fs.readlinkSync(from), to)
  if (stats.isFile()) fs.writeFileSync(to, fs.readFileSync(from), { mode })
  if (stats.isFile() && options.preserveTimestamps === true) fs.utimesSync(to, stats.atime, stats.mtimeMs / 1000)
  if (!stats.isDirectory()) return
  fs.mkdirSync(to, { recursive: true, mode })
  for (const name of fs.readdirSync(from)) cpSync(join(from, name), join(to, name), options)
}

export function simulateFiles(): void {
  replaceBinding()
  replace(fs, { watch, cpSync })
  replace(fs.promises, { opendir, cp: async (...args: Parameters<typeof cpSync>) => cpSync(...args) })
  forbid(fs, 'fs', ['watchFile', 'opendir', 'opendirSync', 'openAsBlob'])
  forbid(fs.promises, 'fs/promises', ['watch'])
}
