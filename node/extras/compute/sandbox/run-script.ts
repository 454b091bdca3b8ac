import { EvalFlags, JSException, type JSValueHandle, type QuickJS } from 'quickjs-wasi'
import { createEngine, describeException, settle } from './engine.ts'
import { inSource } from './host/stack.ts'
import type { World } from './run-module.ts'
import { readRuntimeCode } from './runtime/install.ts'
import type { Script } from './script.ts'
import { outOfFuel, outOfMemory, outOfStack, START_MS, Stop } from './task.ts'
import { Errno, fail } from './wasi/errno.ts'
import type { Inode } from './wasi/inodes.ts'
import { existing, resolve } from './wasi/resolve.ts'
import { isMarked, webOf } from './web.ts'

/** QuickJS asks whether to stop after this many calls and jumps. */
const FUEL_PER_POLL = 10_000

const PROBLEMS: Partial<Record<Errno['name'], string>> = {
  NOENT: 'there is no such file',
  PERM: 'the path leads out of its directory',
  ISDIR: 'it is a directory',
  NOTDIR: 'it is not a directory',
}

type HostCalls = Record<string, (...args: JSValueHandle[]) => unknown>

function hostCalls({ files, stdin, task, log }: World): HostCalls {
  const input = (path: JSValueHandle): Inode =>
    existing(resolve(files, files.inputs, path.toString().replace(/^\/in(\/|$)/, './'), true))
  function read(file: Inode, offset = 0, length = Infinity): Uint8Array {
    if (file.type !== 'file') fail('ISDIR')
    if (!Number.isSafeInteger(offset) || offset < 0 || !(length >= 0)) fail('INVAL')
    const size = Math.max(0, Math.min(Math.floor(length), file.size - offset))
    if (size > task.memoryBytes) throw outOfMemory(task)
    const bytes = new Uint8Array(size)
    files.read(file, offset, bytes)
    return bytes
  }
  function output(path: string): Inode {
    const names = path.replace(/^\/out\//, '').split('/')
    let inode = files.out
    for (let count = 1; count <= names.length; count++) {
      const place = resolve(files, files.out, names.slice(0, count).join('/') || '/', false)
      inode = place.inode ?? files.create(place.directory, place.name, count < names.length ? 'directory' : 'file')
    }
    return inode.type === 'file' ? inode : fail('ISDIR')
  }
  return {
    read: (path, offset, length) => read(input(path), offset.toNumber(), length.toNumber()),
    size: (path) => input(path).size,
    list: (path) => JSON.stringify([...files.entries(input(path)).keys()]),
    stdin: () => read(stdin),
    stdout: (bytes) => files.write(files.stdout, files.stdout.size, bytes.toUint8Array()),
    stderr: (bytes) => log(bytes.toUint8Array()),
    write(path, bytes) {
      const file = output(path.toString().toWellFormed())
      files.resize(file, 0)
      files.write(file, 0, bytes.toUint8Array())
    },
  }
}

function hostObject(vm: QuickJS, world: World, stop: (reason: Stop) => void): JSValueHandle {
  const host = vm.newObject()
  for (const [name, call] of Object.entries(hostCalls(world))) {
    const guarded = (...args: JSValueHandle[]): JSValueHandle => {
      try {
        const value = call(...args)
        return value instanceof Uint8Array ? vm.newUint8Array(value) : vm.hostToHandle(value)
      } catch (error) {
        // Only strings are thrown, because an Error would carry the host's stack into the script.
        if (error instanceof Errno) throw `cannot ${name} "${args[0]}": ${PROBLEMS[error.name] ?? `E${error.name}`}`
        if (error instanceof Stop) stop(error)
        // oxlint-disable-next-line kairos/no-english-match -- the text is from QuickJS
        else if (/malloc|out of memory/.test(String(error))) stop(outOfMemory(world.task))
        throw `${name} failed`
      }
    }
    host.setProp(name, vm.newFunction(name, guarded))
  }
  return host
}

function stopOf(error: unknown, script: Script, { task, log }: World): Stop {
  if (error instanceof Stop) return error
  const { name = 'Error', message = '', stack: packed = '' } = error as Partial<Error>
  // oxlint-disable kairos/no-english-match -- the texts are from QuickJS
  if (/^out of memory|malloc failed/.test(message)) return outOfMemory(task)
  if (/^Maximum call stack|^stack overflow/.test(message)) return outOfStack()
  // oxlint-enable kairos/no-english-match
  if (!(error instanceof JSException)) return new Stop('trap', `the script engine failed: ${message}`)
  const stack = inSource(script, String(packed))
  const text = describeException({ name, message, stack })
  const frames = stack.split('\n').filter((line) => line.trim() !== '' && !line.includes('<host>'))
  if (frames.length > 1) log(Buffer.from(`${[text, ...frames].join('\n')}\n`))
  return new Stop('exception', text)
}

/** @throws {Stop} unless the script's function returns */
export async function runScript(script: Script, world: World): Promise<number> {
  const { task } = world
  let [fuel, nowMs] = [task.fuel ?? Infinity, START_MS]
  let stopped: Stop | undefined
  const vm = await createEngine({
    script,
    memoryBytes: task.memoryBytes,
    isJob: true,
    isRepeatable: task.seed !== undefined,
    nowMs: () => nowMs++,
    web: isMarked(script) ? webOf(script) : undefined,
    shouldStop() {
      if ((fuel -= FUEL_PER_POLL) < 0) stopped ??= outOfFuel(task)
      return stopped !== undefined
    },
  })
  try {
    const host = hostObject(vm, world, (reason) => (stopped ??= reason))
    const env = Object.fromEntries(Object.entries(task.env).sort(([a], [b]) => (a < b ? -1 : 1)))
    const texts = [`./${script.main}`, JSON.stringify({ args: task.args, env })].map((text) => vm.newString(text))
    const prelude = vm.evalCode(readRuntimeCode('job'), '<host>', EvalFlags.STRICT)
    const started = vm.callFunction(prelude, vm.undefined, host, ...texts)
    const promise = started.getProp('promise')
    await settle(vm)
    const settled = promise.promiseState === 0 ? undefined : await vm.resolvePromise(promise)
    if (settled !== undefined && 'error' in settled) throw new JSException(settled.error)
    vm.callFunction(started.getProp('throwUnhandled'), vm.undefined)
    if (settled === undefined) throw new Stop('exception', 'the script waits for a promise that never settles')
  } catch (error) {
    stopped ??= stopOf(error, script, world)
  }
  world.usedBytes = stopped?.reason === 'memory' ? task.memoryBytes : 0
  if (stopped !== undefined) throw stopped
  return 0
}
