import type { Script } from '../sandbox/index.ts'

/** What an instance needs to begin. The values of `state` are JSON texts. */
export interface Opening {
  name: string
  index: number | null
  args: Record<string, string>
  profile?: object | undefined
  state: [key: string, json: string][]
}

/** The worker handles orders one after the other, and sends one `Report` for each `Turn`. */
export type Order = Turn | { type: 'discard'; instance: number } | { type: 'script'; code: string; script?: Script }

/** Begins or continues a step. `input` is JSON for the sandboxed code. */
export interface Turn {
  type: 'turn'
  instance: number
  open?: { code: string; opening: Opening } | undefined
  isFirst: boolean
  input: string
  now: number
  /** While all instances together have more, one that is not small is discarded after its turn. */
  limitBytes: number
}

/** It has the sandboxed code's JSON in `output`, or the reason in `failure` if the instance was stopped. */
export interface Report {
  output?: string
  failure?: string
  /** Whether it was stopped because the step had used up its processor time. */
  isOverdue?: boolean
  isAwake: boolean
  /** The size of the instance. */
  bytes: number
  logs: string[]
}
