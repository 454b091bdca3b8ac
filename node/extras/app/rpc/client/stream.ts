import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { Item } from './connection.ts'
import type { Stream } from './types.ts'

export type AnswerKind = 'document' | 'rows' | 'bytes'

/**
 * Starts `values` at once, whether or not the program reads them.
 *
 * @param kindOf - is asked when all values have come
 * @param stop - is aborted when the program leaves its loop
 */
export function streamOf<Value, All>(
  values: AsyncGenerator<Value, void>,
  kindOf: () => AnswerKind,
  stop: AbortController,
): Stream<Value, All> {
  let first: Promise<IteratorResult<Value>> | undefined = values.next()
  first.catch(() => undefined)
  const iterator: AsyncIterator<Value> = {
    next() {
      const step = first ?? values.next()
      first = undefined
      return step
    },
    return: () => {
      stop.abort(new CodedError('E_ABORTED', 'the program has stopped reading'))
      // The source may answer the abort with an error, which is no news to the program.
      return values.return(undefined).catch(() => ({ done: true, value: undefined }))
    },
  }
  const iterable = { [Symbol.asyncIterator]: () => iterator }
  let all: Promise<All> | undefined
  const collected = (): Promise<All> => (all ??= collect(iterable, kindOf) as Promise<All>)
  return {
    ...iterable,
    [Symbol.toStringTag]: 'Stream',
    // oxlint-disable-next-line unicorn/no-thenable -- a finite stream can be awaited
    then: (resolve, reject) => collected().then(resolve, reject),
    catch: (reject) => collected().catch(reject),
    finally: (run) => collected().finally(run),
  }
}

export async function collect(values: AsyncIterable<unknown>, kindOf: () => AnswerKind): Promise<unknown> {
  const all: unknown[] = []
  for await (const value of values) all.push(value)
  return kindOf() === 'document' ? all[0] : kindOf() === 'rows' ? all : concat(all as Uint8Array[])
}

export function unpack({ rows, bytes = '' }: Item): unknown[] {
  return rows ?? (bytes === '' ? [] : [Uint8Array.from(atob(bytes), (character) => character.charCodeAt(0))])
}

function concat(chunks: Uint8Array[]): Uint8Array {
  const all = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const chunk of chunks) {
    all.set(chunk, at)
    at += chunk.length
  }
  return all
}
