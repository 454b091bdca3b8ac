// The runner process. It starts worker threads and passes messages between them and the node.
import { MessageChannel, Worker, type MessagePort } from 'node:worker_threads'
import type { Ending, FromRunner, FromWorker, ToRunner } from './frames.ts'

/** Allows a module some 100 000 nested calls. */
const STACK_MB = 16
const WATCH_MS = 250
const WEIGH_MS = 20
/** A task gets this much further processor time to stop by itself, which spares its thread. */
const GRACE_MS = 500

const workers = new Map<number, { worker: Worker; answers: MessagePort; bell: Int32Array }>()

const tell = (frame: FromRunner): void => void process.send!(frame)

/** It counts processor time, so a busy machine ends no worker. `task` is what `link.watch` writes. */
function watch(worker: Worker, task: Float64Array, onOverdue: (id: number) => void): void {
  async function check(): Promise<void> {
    const [id = 0, deadlineMs = 0] = task
    if (id === 0) return
    const { user, system } = await worker.cpuUsage()
    if (task[0] === id && task[1] === deadlineMs && (user + system) / 1000 > deadlineMs + GRACE_MS) onOverdue(id)
  }
  // A worker that is exiting has no processor time to tell.
  const timer = setInterval(() => check().catch(() => {}), WATCH_MS)
  worker.once('exit', () => clearInterval(timer))
}

function open({ id, script, data, heapMb, isWatched, maxProcessBytes }: ToRunner & { type: 'open' }): void {
  const { port1, port2 } = new MessageChannel()
  const bell = new Int32Array(new SharedArrayBuffer(4))
  const task = new Float64Array(new SharedArrayBuffer(16))
  const worker = new Worker(new URL(script), {
    workerData: { data, answers: port2, bell, task },
    transferList: [port2],
    resourceLimits: { maxOldGenerationSizeMb: heapMb, stackSizeMb: STACK_MB },
  })
  let ending: Ending = { cause: 'error', message: 'the worker exited' }
  workers.set(id, { worker, answers: port1, bell })
  if (isWatched)
    watch(worker, task, (overdue) => {
      ending = { cause: 'error', message: 'a task could not be interrupted', overdue }
      void worker.terminate()
    })
  const weigh = (): void => {
    if (process.memoryUsage.rss() <= maxProcessBytes) return
    ending = { cause: 'memory', message: 'the process has reached its limit of memory' }
    void worker.terminate()
  }
  const scale = maxProcessBytes < Infinity ? setInterval(weigh, WEIGH_MS) : undefined
  worker.on('message', (frame: FromWorker) => tell({ ...frame, id }))
  worker.on('error', (error: NodeJS.ErrnoException) => {
    ending = { cause: error.code === 'ERR_WORKER_OUT_OF_MEMORY' ? 'memory' : 'error', message: String(error.message) }
  })
  worker.on('exit', () => {
    clearInterval(scale)
    workers.delete(id)
    port1.close()
    tell({ type: 'ended', id, ending })
  })
}

process.on('message', (frame: ToRunner) => {
  if (frame.type === 'open') return open(frame)
  const entry = workers.get(frame.id)
  if (entry === undefined) return
  if (frame.type === 'end') return void entry.worker.terminate()
  if (frame.type === 'message') return entry.worker.postMessage(frame.message, [])
  entry.answers.postMessage(frame.answer, [])
  Atomics.store(entry.bell, 0, 1)
  Atomics.notify(entry.bell, 0)
})

// Ctrl-C reaches the whole process group. The node decides when its runner ends.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {})
// An orderly exit would wait for workers that are busy.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'))
