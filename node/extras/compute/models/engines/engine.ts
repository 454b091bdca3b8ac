import type { ChildProcess } from 'node:child_process'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { printable } from '../../../../base/cli/text.ts'
import { killFirst } from '../../../../base/host/memory.ts'
import type { Job } from '../schemas.ts'

export type Message = Record<string, unknown>

/** A process that has one model loaded. */
export interface Engine {
  readonly pid: number | undefined
  /** Resolves with the reason when the process has ended. */
  readonly ended: Promise<CodedError>
  run(job: Job, signal: AbortSignal): AsyncIterable<Message>
  stop(): Promise<void>
}

export interface Embedding {
  vector: ArrayLike<number>
  tokens: number
}

/** Embeds the texts one by one, because the result of a quantised model depends on the other texts of a batch. */
export async function embedEach(
  texts: readonly string[],
  embed: (text: string) => Promise<Embedding>,
): Promise<Message> {
  const vectors: string[] = []
  let tokens = 0
  for (const [index, text] of texts.entries()) {
    const embedding = await embed(text).catch((error: unknown) => {
      if (texts.length === 1 || !(error instanceof CodedError) || error.code !== 'E_MODEL_CONTEXT') throw error
      throw new CodedError(error.code, `input ${index + 1} of ${texts.length}: ${error.message}`, { hint: error.hint })
    })
    vectors.push(Buffer.from(Float32Array.from(embedding.vector).buffer).toString('base64'))
    tokens += embedding.tokens
  }
  return { vectors, tokens }
}

export function tooLong(problem: string): CodedError {
  return new CodedError('E_MODEL_CONTEXT', problem, {
    hint: 'shorten or split the input, because it is never truncated; models.context limits the context of a GGUF model',
  })
}

/** Engines read files from elsewhere, so they get neither the node's tokens nor settings that change how they listen or cut input. */
export function engineEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(LLAMA|KAIROS|HF)_/.test(name)))
}

/**
 * Follows a child process, and lets the kernel kill it before the node when memory runs out.
 *
 * @returns the reason why it ended, with the last error that it printed
 */
export function watchProcess(child: ChildProcess, program: string): Promise<CodedError> {
  killFirst(child.pid)
  let output = ''
  child.stderr?.on('data', (chunk: Buffer) => (output = (output + chunk.toString()).slice(-8192)))
  return new Promise((resolve) => {
    child.on('error', (error) => resolve(new CodedError('E_ENGINE', `${program} failed: ${error.message}`)))
    child.once('close', (code, signal) => {
      const detail = signal === 'SIGKILL' ? undefined : /^.*(error|failed|invalid).*$/im.exec(output)?.[0]
      const words = detail === undefined ? '' : `: ${printable(detail.trim()).slice(0, 300)}`
      resolve(new CodedError('E_ENGINE', `${program} ended with ${signal ?? `exit code ${code}`}${words}`))
    })
  })
}
