import { outOfFuel, outOfMemory, outOfStack, Stop, type Task } from './task.ts'
import { descriptorCalls, transferCalls } from './wasi/descriptor-calls.ts'
import { ERRNO, Errno } from './wasi/errno.ts'
import type { Files, Inode } from './wasi/inodes.ts'
import { lookupCalls, nameCalls } from './wasi/path-calls.ts'
import { Process, type Calls } from './wasi/process.ts'
import { Exit, systemCalls } from './wasi/system-calls.ts'
import { FUEL, WAS_DENIED, WASI_MODULE } from './wasm/instrument.ts'

/** What a program sees of the world. */
export interface World {
  task: Task
  files: Files
  stdin: Inode
  log(bytes: Uint8Array): void
  /** Set to the size that the program's memory has reached. */
  usedBytes: number
}

/** A module can catch an exception from the host, so the first one is kept and thrown again by every later call. */
function importsOf(calls: Calls, ended: { by?: unknown }): object {
  const wrapped = Object.entries(calls).map(([name, call]) => [
    name,
    (...args: never[]): number => {
      if (ended.by !== undefined) throw ended.by
      try {
        call(...args)
        return 0
      } catch (error) {
        if (error instanceof Errno) return ERRNO[error.name]
        throw (ended.by = error)
      }
    },
  ])
  return { [WASI_MODULE]: Object.assign(Object.create(null), Object.fromEntries(wrapped)) }
}

/**
 * Runs a module that `instrument` has rewritten, and returns its exit code.
 *
 * @throws {Stop} if it did not exit by itself
 */
export function runModule(module: WebAssembly.Module, world: World): number {
  const { task } = world
  const process = new Process(world.files, world.stdin)
  const calls = Object.assign(
    systemCalls(process, task),
    transferCalls(process, world.log),
    descriptorCalls(process),
    lookupCalls(process),
    nameCalls(process),
  )
  const ended: { by?: unknown } = {}
  let exports: Record<string, unknown> = {}
  try {
    exports = new WebAssembly.Instance(module, importsOf(calls, ended)).exports
    process.memory = exports['memory'] as WebAssembly.Memory
    ;(exports['_start'] as () => void)()
  } catch (error) {
    ended.by ??= error
  }
  world.usedBytes = process.memory?.buffer.byteLength ?? 0
  const { by = new Exit(0) } = ended
  const global = (name: string): number => Number((exports[name] as { value: unknown } | undefined)?.value ?? 0)
  if (by instanceof Stop) throw by
  if (by instanceof Exit && by.code === 0) return 0
  if (global(FUEL) < 0) throw outOfFuel(task)
  if (global(WAS_DENIED) === 1) throw outOfMemory(task)
  if (by instanceof Exit) return by.code
  const { name, message = 'an exception was not caught' } = by as Partial<Error>
  if (name === 'LinkError') throw new Stop('invalid', `the module does not fit WASI preview 1: ${message}`)
  // oxlint-disable kairos/no-english-match -- the texts are from V8
  if (name === 'RangeError' && message.includes('call stack')) throw outOfStack()
  if (name === 'RangeError' && /memory/i.test(message)) throw new Stop('runner', `the host has no memory: ${message}`)
  // oxlint-enable kairos/no-english-match
  throw new Stop('trap', `the module trapped: ${message}`)
}
