/** The main file of the thread that reads, encrypts, decrypts, hashes and writes the content of folders. */
import { parentPort } from 'node:worker_threads'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Step } from './cipher-jobs.ts'
import { stepOf, type Reply, type Request } from './file-jobs.ts'

const steps = new Map<number, Step>()

/** Large buffers move to the other thread. Small ones are copied, because they may lie in the pool of `Buffer`. */
function movable(value: unknown, moved: Set<ArrayBuffer>): unknown {
  if (value instanceof Uint8Array) {
    const own = value.buffer.byteLength > Buffer.poolSize ? value : new Uint8Array(value)
    moved.add(own.buffer as ArrayBuffer)
    return own
  }
  if (Array.isArray(value)) return value.map((one) => movable(one, moved))
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, movable(one, moved)]))
}

async function answer({ id, turn, start, parts, isLast }: Request): Promise<void> {
  if (parts === undefined) return void steps.delete(id)
  try {
    if (start !== undefined) steps.set(id, stepOf(...start))
    const moved = new Set<ArrayBuffer>()
    const value = movable(await steps.get(id)!(parts, isLast), moved)
    parentPort!.postMessage({ turn, value } satisfies Reply, [...moved])
  } catch (error) {
    const failure = {
      code: codeOf(error),
      message: messageOf(error),
      syscall: (error as NodeJS.ErrnoException).syscall,
    }
    parentPort!.postMessage({ turn, error: failure } satisfies Reply, [])
  }
  if (isLast) steps.delete(id)
}

parentPort!.on('message', (request: Request) => void answer(request))
