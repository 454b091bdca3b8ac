import type { WatchRow } from '../../../../../state/kv/schemas.ts'
import { ApiError, queryOf, rowsIn, send } from '../../api.ts'
import { pauseUnseen } from '../../seen.ts'

const RETRY_MS = 2000

type WatchListener = (rows: WatchRow[], error?: ApiError) => void

interface Position {
  /** In base64. */
  prefix: string
  /** The first revision that has not been reported. */
  from: number | undefined
}

/** Watches a prefix until the signal aborts. It pauses in a hidden tab, and tells what it has missed when the tab is shown. */
export function watchKeys(prefix: string, ended: AbortSignal, tell: WatchListener): void {
  const position: Position = { prefix, from: undefined }
  let running: AbortController | undefined
  const resume = (): void => {
    if (running?.signal.aborted === false) return
    running = new AbortController()
    void follow(position, running.signal, tell)
  }
  const pause = (): void => running?.abort()
  resume()
  ended.addEventListener('abort', pause)
  pauseUnseen(pause, resume, ended)
}

/** After a failure it resumes, unless the history that it needs is gone. */
async function follow(position: Position, signal: AbortSignal, tell: WatchListener): Promise<void> {
  while (!signal.aborted) {
    try {
      const response = await send(`/api/v1/kv/watch${queryOf({ ...position, encoding: 'base64' })}`, { signal })
      const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
      let rest = ''
      tell([])
      for (let read = await reader.read(); !read.done && !signal.aborted; read = await reader.read()) {
        rest += read.value
        const end = rest.lastIndexOf('\n') + 1
        const rows = rowsIn<WatchRow>(rest.slice(0, end))
        rest = rest.slice(end)
        const complete = rows.findLast(({ more }) => !more)
        if (complete !== undefined) position.from = complete.revision + 1
        if (rows.length > 0) tell(rows)
      }
    } catch (error) {
      if (error instanceof ApiError) {
        if (['E_KV_COMPACTED', 'E_KV_SLOW'].includes(error.code)) position.from = undefined
        tell([], error)
      }
    }
    if (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
  }
}
