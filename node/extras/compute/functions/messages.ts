// What the node and a thread of the runner tell each other. `id` names a request.
import type { Script } from '../sandbox/index.ts'
import { CPU_MS } from './limits.ts'
import type { AssetFiles } from './routes.ts'

/** What a deployment brings, and the cell keeps sealed. */
export interface Bundle {
  script: Script
  assets?: AssetFiles | undefined
  env: Record<string, string>
  secrets: Record<string, string>
  /** The prefix of the keys of each namespace, by its name in `env`. */
  kv?: Record<string, string> | undefined
  cpuMs?: number | undefined
  /** `fetch` decodes compressed answers. The script of an earlier deployment may do that itself. */
  decodes?: true
}

/** One version of a function. `env` includes the secrets. */
export interface Program {
  key: string
  script: Script
  env: Record<string, string>
  hasAssets: boolean
  kv: Record<string, string> | undefined
  cpuMs: number
  decodes: boolean
  /** The values that no report may show. */
  secrets: readonly string[]
}

export function programOf(key: string, { script, assets, env, secrets, kv, cpuMs = CPU_MS, decodes }: Bundle): Program {
  return {
    key,
    script,
    kv,
    cpuMs,
    decodes: decodes === true,
    env: { ...env, ...secrets },
    hasAssets: assets !== undefined,
    secrets: Object.values(secrets),
  }
}

export interface RequestHead {
  method: string
  url: string
  headers: [name: string, value: string][]
  hasBody: boolean
}

/** What the node tells the script of a running request. */
export type Input = { answer: number; value?: unknown; error?: { code: string; message: string } } | { isAborted: true }

/** The worker answers each order except `load` and `unload` with one report. `key` names the program. */
export type Order =
  | { type: 'load'; program: Program }
  | { type: 'unload'; key: string }
  /** Without a request, the worker only checks the script's export. `limitBytes` bounds all instances of the thread. */
  | { type: 'start'; id: number; key: string; request: RequestHead | null; now: number; limitBytes: number }
  | { type: 'input'; id: number; key: string; input: Input; bytes?: Uint8Array | undefined }
  | { type: 'end'; id: number; key: string }

/** What a script asks of the node. The script can tamper with all of it. `args` is JSON. */
export interface Ask {
  op: string
  number: number
  args: string
  bytes?: Uint8Array | undefined
}

export interface Report {
  id: number
  /** False if a timer has caused the report. */
  isReply: boolean
  asks: Ask[]
  logs: string[]
  /** The request no longer has an instance. */
  isDone: boolean
  failure?: string
  /** The failure is the node's lack of memory. */
  isFull?: true
}
