import { constants, open } from 'node:fs'
import { stat } from 'node:fs/promises'
import { Socket } from 'node:net'
import { addAbortSignal } from 'node:stream'
import { promisify } from 'node:util'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { isHeldOpen, streamInput } from '../system/owner.ts'
import type { Io } from './io.ts'

/**
 * Reads a file or a pipe, such as `<(command)`, to its end. It is opened when the first chunk is asked for. A pipe is read
 * without a thread, because the process cannot exit while a thread waits for a writer.
 */
export async function* readInput(path: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
  if (isHeldOpen(path) || !(await stat(path)).isFIFO())
    return yield* streamInput(path, { signal }) as AsyncIterable<Uint8Array>
  const fd = await promisify(open)(path, constants.O_RDONLY | constants.O_NONBLOCK)
  yield* addAbortSignal(signal, new Socket({ fd, readable: true, writable: false })) as AsyncIterable<Uint8Array>
}

/** Reads stdin until it ends, or until Ctrl-C or `--timeout` ends the command. */
export async function* readStdin(io: Io): AsyncIterable<Uint8Array> {
  yield* addAbortSignal(io.signal, io.stdin) as AsyncIterable<Uint8Array>
}

/** Reads what an argument names: a file, a pipe, or stdin for `-`. */
export async function* readSource(io: Io, path: string): AsyncIterable<Uint8Array> {
  try {
    yield* path === '-' ? readStdin(io) : readInput(path, io.signal)
  } catch (error) {
    // The error of reading a directory has no path, which the report needs.
    throw codeOf(error) === 'EISDIR' ? Object.assign(error as Error, { path }) : error
  }
}
