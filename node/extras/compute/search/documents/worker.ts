// Reads documents in a runner process, which may open no data directory and which the node ends at any time.
import { link } from '../../sandbox/index.ts'
import { readOffice } from './office.ts'
import { readPdf } from './pdf.ts'
import { Unreadable, type Reading, type Report, type Task } from './types.ts'

async function read({ kind, bytes, maxChars }: Task): Promise<Reading> {
  let text = ''
  const write = (piece: string): void => {
    text += piece
    if (text.length > maxChars) throw new Unreadable('huge')
  }
  try {
    await (kind === 'pdf' ? readPdf : readOffice)(bytes, write)
  } catch (error) {
    return { skipped: error instanceof Unreadable ? error.reason : 'malformed' }
  }
  return /\S/.test(text) ? { text } : { skipped: 'binary' }
}

let tasks = 0
link.onMessage(async (task: Task) => {
  const { user, system } = process.threadCpuUsage()
  link.watch(++tasks, (user + system) / 1000 + task.cpuMs)
  const reading = await read(task)
  link.watch(0, 0)
  link.send({ reading, memoryBytes: process.memoryUsage.rss() } satisfies Report)
})
