import { fork, type ChildProcess } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { watchProcess } from '../../models/index.ts'
import { beside, permissions } from '../../sandbox/index.ts'
import type { Classifier } from '../classifier.ts'
import { normOf } from '../softmax.ts'
import type { Task } from './evaluator-main.ts'
import { isRequest, Layout, MAX_ANSWERS, MAX_SCORE, REQUEST_BYTES } from './layout.ts'
import { findSeal } from './library.ts'

const MAX_WAITING = 8
const TIME_LIMIT_MS = 60_000
/** 128 MiB for SEAL, and 64 MiB for JavaScript. */
const MEMORY_FLAGS = ['--wasm-max-mem-pages=2048', '--max-old-space-size=64']

interface Started {
  child: ChildProcess
  ended: Promise<CodedError>
}

const refuse = (message: string, hint = `use ${kairos('model predict --encrypted')}`): CodedError =>
  new CodedError('E_MODEL_INPUT', message, { hint })

/** No score of a row up to this length can wrap around. @throws {CodedError} E_MODEL_INPUT if the model is unfit */
export function maxRowNormOf({ inputs: { classes }, weights }: Classifier): number {
  const { width, answers } = new Layout(weights.length / classes.length, classes.length)
  const norms = classes.map((_, label) => normOf(weights.subarray(label * width, (label + 1) * width)))
  const norm = Math.ceil(Math.max(1, ...norms))
  const hint = 'predict with --local, or without encryption'
  if (answers > MAX_ANSWERS) throw refuse('the model has too many weights for encrypted predictions', hint)
  if (!(norm < MAX_SCORE)) throw refuse('the weights of the model are too large for encrypted predictions', hint)
  return MAX_SCORE / norm
}

/** Evaluates one request at a time, each in a process of its own that may read only code. */
export class Evaluator {
  readonly #root: string
  readonly #turns = new Semaphore(1)
  readonly #stopped = new AbortController()
  #spare: Started | undefined

  constructor(root: string) {
    this.#root = root
  }

  /** Starts the process for the next request, so that it loads while the client encrypts. */
  prepare(): void {
    if (this.#spare !== undefined) return
    const spare = (this.#spare = this.#start())
    const isUnused = (): boolean => this.#spare === spare
    setTimeout(() => isUnused() && spare.child.kill('SIGKILL'), TIME_LIMIT_MS).unref()
    void spare.ended.then(() => isUnused() && (this.#spare = undefined))
  }

  async evaluate(model: Classifier, requests: Uint8Array[], signal: AbortSignal): Promise<Uint8Array[]> {
    const [{ weights }, classes] = [model, model.inputs.classes.length]
    maxRowNormOf(model)
    const most = Math.floor(MAX_ANSWERS / new Layout(weights.length / classes, classes).answers)
    if (requests.length === 0 || requests.length > most)
      throw refuse(`a request for this model must have 1 to ${most} ciphertexts`)
    if (!requests.every(isRequest))
      throw refuse(`each ciphertext must be uncompressed, seeded and ${REQUEST_BYTES} bytes long`)
    if (this.#turns.waiting >= MAX_WAITING)
      throw new CodedError('E_MODEL_BUSY', 'too many encrypted predictions are waiting', { hint: 'try again later' })
    return this.#turns.run(() => this.#run({ classes, weights, requests }, signal), signal)
  }

  stop(): void {
    this.#stopped.abort()
  }

  async #run(task: Task, signal: AbortSignal): Promise<Uint8Array[]> {
    const { child, ended } = this.#spare ?? this.#start()
    this.#spare = undefined
    const timer = setTimeout(() => child.kill('SIGKILL'), TIME_LIMIT_MS)
    try {
      const answered = new Promise<Uint8Array[] | null>((resolve) => child.once('message', resolve))
      child.send(task, () => undefined)
      const answer = await unlessAborted(Promise.race([answered, ended]), signal)
      if (answer instanceof CodedError) throw answer
      if (answer === null) throw refuse('a ciphertext is not valid')
      return answer
    } finally {
      clearTimeout(timer)
      child.kill('SIGKILL')
    }
  }

  #start(): Started {
    const folder = findSeal(this.#root, 'the node')
    const child = fork(fileURLToPath(beside(import.meta.url, 'evaluator-main')), [folder], {
      execArgv: [...permissions(), `--allow-fs-read=${folder}`, '--no-warnings', ...MEMORY_FLAGS],
      env: {},
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      signal: this.#stopped.signal,
      killSignal: 'SIGKILL',
    })
    return { child, ended: watchProcess(child, 'the process for encrypted predictions') }
  }
}
