import type { ChildProcess } from 'node:child_process'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { engineEnvironment, watchProcess, type Engine } from './engine.ts'

/** What a process sends instead of an answer. Its first message is `ready`, or a failure. */
export interface Failure {
  failure: string
}

/** A process of its own, so that a crash of ONNX Runtime's native code leaves the node running. */
export interface OnnxProcess<Question, Answer> extends Omit<Engine, 'run'> {
  /** @throws {CodedError} E_ENGINE */
  ask(question: Question): Promise<Answer>
}

export function forkOptions() {
  const stdio: ['ignore', 'ignore', 'pipe', 'ipc'] = ['ignore', 'ignore', 'pipe', 'ipc']
  return { env: engineEnvironment(), execArgv: ['--no-warnings'], serialization: 'advanced' as const, stdio }
}

/** Resolves when the process has loaded its model. */
export async function whenLoaded<Question extends string | object, Answer extends object>(
  child: ChildProcess,
  signal: AbortSignal,
): Promise<OnnxProcess<Question, Answer>> {
  // The process answers in the order of the questions.
  const waiting: PromiseWithResolvers<Answer>[] = []
  let failure: CodedError | undefined
  const ended = watchProcess(child, 'ONNX Runtime').then((error) => {
    failure = error
    for (const { reject } of waiting.splice(0)) reject(error)
    return error
  })
  child.on('message', (answer: Answer | Failure | 'ready') => {
    if (answer === 'ready' || !('failure' in answer)) return waiting.shift()?.resolve(answer as Answer)
    waiting.shift()?.reject(new CodedError('E_ENGINE', `ONNX Runtime failed: ${answer.failure.slice(0, 300)}`))
  })
  const ask = async (question?: Question): Promise<Answer> => {
    if (failure !== undefined) throw failure
    waiting.push(Promise.withResolvers())
    if (question !== undefined) child.send(question, () => undefined)
    return waiting.at(-1)!.promise
  }
  const kill = (): void => void child.kill('SIGKILL')
  const stop = async (): Promise<void> => {
    kill()
    await ended
  }
  signal.addEventListener('abort', kill)
  void ended.then(() => signal.removeEventListener('abort', kill))
  await ask().catch(async (error: unknown) => {
    await stop()
    throw error
  })
  return { pid: child.pid, ended, stop, ask }
}
