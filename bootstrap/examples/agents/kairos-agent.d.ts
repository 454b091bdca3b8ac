// The types of a Kairos agent. Arguments, results and state are JSON whose shape only your script knows.
// oxlint-disable no-explicit-any

export interface Me<State = Record<string, any>> {
  readonly name: string
  /** The number of a collective's member, and otherwise null. */
  readonly index: number | null
  /** The values of `--arg`. */
  readonly args: Readonly<Record<string, string>>
  /** The content of `--profile`, which cannot be changed. Its three usual fields are empty by default. */
  readonly profile: Readonly<{ thoughts: any[]; preferences: Record<string, any>; values: any; [field: string]: any }>
  /** Who sent the message, or null if it comes from the node. */
  readonly from: string | null
  /** Durable JSON. Its changes are committed together with the step. */
  state: Partial<State>
  /** A cache that may vanish between any two steps. */
  memory: Record<string, any>
  /** Uses a skill that only reads. */
  call(skill: string, params?: object): Promise<any>
  /** Uses a skill after the commit, at least once. The method `result` receives the outcome and the tag. */
  do(skill: string, params?: object, tag?: unknown): void
  /** Sends a message exactly once. Another agent than this one needs the grant `agent.call`. */
  send(agent: string, method: string, arg?: unknown): void
  /** Sets or replaces a durable timer. The delay is milliseconds, or a duration such as `30s`. */
  after(name: string, delay: number | string, data?: unknown): void
  cancel(name: string): void
  log(...values: unknown[]): void
}

type Method<Input, State> = (input: Input, me: Me<State>) => unknown

/** The node calls the methods that are named here. All others answer `agent ask` and `agent send`. */
export interface Agent<State = Record<string, any>> {
  event?: Method<{ type: string; time: number; node: string; data: any }, State>
  key?: Method<{ type: 'put' | 'delete'; key: string; revision: number; value?: string; encoding?: 'base64' }, State>
  topic?: Method<{ subject: string; data: string; from: string; encoding?: 'base64' }, State>
  tick?: Method<{ time: number }, State>
  cron?: Method<{ slot: number; missed: number }, State>
  timer?: Method<{ name: string; at: number; data?: any }, State>
  result?: Method<{ skill: string; tag?: any; value?: any; error?: { code: string; message: string } }, State>
  gap?: Method<{ reason: 'moved' | 'overflow' | 'interrupted' }, State>
  [method: string]: Method<any, State> | undefined
}
