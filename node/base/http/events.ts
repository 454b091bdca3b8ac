import { anySignal } from '../../../protocols/shared/any-signal.ts'
import type { NodeEvent } from '../host/events.ts'
import { unlessSilent } from './keep-alive.ts'

type Subscribe = (cursor: number | undefined, signal: AbortSignal) => AsyncIterable<NodeEvent>

/** Formats events as text/event-stream, and sends comments as keep-alives. */
export async function* formatEvents(
  subscribe: Subscribe,
  cursor: number | undefined,
  signal: AbortSignal,
): AsyncIterable<string> {
  yield ': kairos events\n\n'
  const ended = new AbortController()
  const events = subscribe(cursor, anySignal([signal, ended.signal]))[Symbol.asyncIterator]()
  try {
    for (let next = events.next(); ;) {
      const step = await unlessSilent(next)
      if (step === undefined) yield ': still here\n\n'
      else if (step.done === true) return
      else {
        yield format(step.value)
        next = events.next()
      }
    }
  } catch (error) {
    // It is not an error when the watcher disconnects.
    if (!signal.aborted) throw error
  } finally {
    ended.abort()
  }
}

function format(event: NodeEvent): string {
  return `id: ${event.cursor}\nevent: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`
}
