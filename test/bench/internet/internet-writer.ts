import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { post } from '../cell/cell-load.ts'

/** A client that runs on a host of the test network, where the API is. It writes until its input ends, then prints the times. */
export interface WriterJob {
  url: string
  body: unknown
  headers?: Record<string, string>
  /** Begins a write this often, whatever became of the earlier ones. Without it, each write follows the one before. */
  everyMs?: number
}

const { url, body, headers, everyMs } = JSON.parse(process.argv[2]!) as WriterJob
const times: number[] = []
const writes: Promise<void>[] = []
const ended = new AbortController()

async function write(): Promise<void> {
  const began = performance.now()
  await post(url, body, headers)
  times.push(performance.now() - began)
}

await post(url, body, headers)
process.stdout.write('\n')
void once(process.stdin.resume(), 'end').then(() => ended.abort())
while (!ended.signal.aborted) {
  writes.push(write())
  await (everyMs === undefined ? writes.at(-1) : delay(everyMs))
}
await Promise.all(writes)
process.stdout.write(JSON.stringify(times), () => process.exit(0))
