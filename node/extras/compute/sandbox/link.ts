// A worker's connection to the node. Only code that runs inside the runner may import this file.
import { parentPort, receiveMessageOnPort, workerData, type MessagePort } from 'node:worker_threads'
import { borrowedMs } from './cpu-time.ts'
import type { Answer, FromWorker } from './frames.ts'

const own = (): { data: unknown; answers: MessagePort; bell: Int32Array; task: Float64Array } => workerData
const post = (frame: FromWorker): void => parentPort!.postMessage(frame, [])

export const link = {
  /** The `data` that the node passed to `Runner.open`. */
  data: (): unknown => own().data,
  send: (message: unknown): void => post({ type: 'message', message }),
  onMessage: <Message>(listener: (message: Message) => void): void => void parentPort!.on('message', listener),
  /** Names the running task, and the reading of `cpuMs` by which it must end. Task 0 is none. */
  watch(id: number, deadlineMs: number): void {
    const { task } = own()
    task[0] = id
    task[1] = deadlineMs - borrowedMs()
  },
  /** Blocks the thread until the node has answered, and throws if the node's `answer` threw. */
  ask(question: unknown): unknown {
    const { answers, bell } = own()
    Atomics.store(bell, 0, 0)
    post({ type: 'question', question })
    while (Atomics.load(bell, 0) === 0) Atomics.wait(bell, 0, 0)
    const answer = receiveMessageOnPort(answers)!.message as Answer
    if ('error' in answer) throw new Error(answer.error)
    return answer.value
  },
}
