import { CodedError } from '../../../../protocols/shared/errors.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { Script } from '../sandbox/index.ts'
import { methodsOfScript } from './calls.ts'
import { Engine, type SandboxedAgent } from './engine.ts'
import { checkLimits, type Outcome } from './outcome.ts'

export interface TrialStep extends Pick<Outcome, 'reply' | 'timers' | 'sends' | 'effects'> {
  method: string
  state: Record<string, unknown>
  logs: string[]
}

/** Runs steps without a cell. Every step gets a new instance, so state that hides in variables is lost at once. */
export async function* tryScript(
  script: Script,
  messages: { method: string; arg?: unknown }[],
  {
    args,
    profile,
    answers,
  }: { args: Record<string, string>; profile?: object | undefined; answers: ReadonlyMap<string, unknown> },
): AsyncGenerator<TrialStep | { methods: string[] }> {
  const engine = new Engine(machineTime)
  const texts = new Map<string, string>()
  const logs: string[] = []
  const sandboxed: SandboxedAgent = {
    code: 'test',
    script: () => script,
    opening: () => ({ name: 'test', index: null, args, profile, state: [...texts] }),
    async call({ skill }) {
      if (answers.has(skill)) return answers.get(skill)
      throw new CodedError('E_AGENT_SKILL', `the test has no answer for the skill; add --answer ${skill}=JSON`)
    },
    log: (line) => void logs.push(line),
  }
  try {
    if (messages.length === 0) yield { methods: await methodsOfScript(engine, sandboxed.code, sandboxed.script) }
    for (const message of messages) {
      const done = await engine.run(sandboxed, { ...message, from: 'owner' })
      engine.discard(sandboxed)
      checkLimits(texts, done)
      const { set, removed, reply = null, ...rest } = done
      for (const key of removed) texts.delete(key)
      for (const [key, value] of set) texts.set(key, JSON.stringify(value))
      const state = Object.fromEntries([...texts].map(([key, text]) => [key, JSON.parse(text)]))
      yield { method: message.method, reply, ...rest, state, logs: logs.splice(0) }
    }
  } finally {
    await engine.stop()
  }
}
