/** The main file of the thread that reads, encrypts, decrypts, hashes and writes the content of folders. */
import { parentPort } from 'node:worker_threads'
import { codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import type { Step } from './cipher-jobs.ts'
import { isMovable, keepSpare, stepOf, type Reply, type Request } from './file-jobs.ts'

/** A reply waits this long for the others of its message. */
const GATHER_MS = 2

const steps = new Map<number, Step>()

/** Large buffers move to the other thread. Small ones are copied. */
function movable(value: unknown, moved: Set<ArrayBuffer>): unknown {
  if (value instanceof Uint8Array) {
    const own = isMovable(value.buffer) ? value : new Uint8Array(value)
    moved.add(own.buffer as ArrayBuffer)
    return own
  }
  if (Array.isArray(value)) return value.map((one) => movable(one, moved))
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, movable(one, moved)]))
}

async function answer({ id, turn, start, parts, isLast }: Request, moved: Set<ArrayBuffer>): Promise<Reply[]> {
  try {
    if (parts === undefined) return []
    if (start !== undefined) steps.set(id, stepOf(...start))
    return [{ turn, value: movable(await steps.get(id)!(parts, isLast), moved) }]
  } catch (error) {
    const { syscall } = error as NodeJS.ErrnoException
    return [{ turn, error: { code: codeOf(error), message: messageOf(error), syscall } }]
  } finally {
    if (isLast) steps.delete(id)
  }
}

async function answerAll(requests: Request[]): Promise<void> {
  const [replies, moved] = [[] as Reply[], new Set<ArrayBuffer>()]
  let sentAt = performance.now()
  for (const request of requests) {
    replies.push(...(await answer(request, moved)))
    if (request !== requests.at(-1) && performance.now() - sentAt < GATHER_MS) continue
    parentPort!.postMessage(replies.splice(0), [...moved])
    moved.clear()
    sentAt = performance.now()
  }
}

/** A step may wait for the disk, and the requests of a later message must not overtake those behind it. */
let answered = Promise.resolve()

parentPort!.on('message', (message: Request[] | ArrayBuffer) => {
  if (Array.isArray(message)) answered = answered.then(() => answerAll(message))
  else keepSpare(message)
})
