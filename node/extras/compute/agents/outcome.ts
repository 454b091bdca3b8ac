// Checks what comes out of a script.
import { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { parseDuration } from '../../../base/config/units.ts'
import { describeException } from '../sandbox/index.ts'
import { LIMITS, MAX_STATE_KEYS, MAX_STEP_ENTRIES } from './limits.ts'
import { partsIn } from './parts.ts'
import { smallJson } from './settings.ts'

/** More than a box adds to a value: the seal, the names of the fields, a key or a method, and the sender. */
const WRAPPING_BYTES = 512
const MAX_DELAY_MS = 10 * 366 * 86_400_000

const name = z.string().refine((text) => Buffer.byteLength(JSON.stringify(text)) <= 130, 'may have at most 128 bytes')
const value = z.unknown().optional()
const call = z.object({ skill: name, params: z.record(z.string(), z.unknown()) })
const delay = z
  .union([z.number(), z.string().transform((text) => (parseDuration(text) ?? -1) * 1000)])
  .refine((ms) => ms >= 0 && ms <= MAX_DELAY_MS, 'must be milliseconds or a duration such as "30s", up to ten years')

const outcome = z.object({
  reply: value,
  set: z.array(z.tuple([name, z.unknown()])),
  removed: z.array(name),
  /** A timer without a delay is cancelled. */
  timers: z.array(z.object({ name, delay: delay.nullable(), data: value })),
  sends: z.array(z.object({ to: name, method: name, arg: value })),
  effects: z.array(call.extend({ tag: value })),
})

const output = z.object({
  done: outcome.optional(),
  calls: z.array(call).min(1).optional(),
  thrown: z.object({ name: z.string(), message: z.string(), stack: z.string() }).optional(),
})

/** What a step has done. */
export type Outcome = z.output<typeof outcome>
export type Effect = Outcome['effects'][number]
export type SkillCall = z.output<typeof call>

export const NOTHING: Outcome = { set: [], removed: [], timers: [], sends: [], effects: [] }

export const stepFailed = (message: string): CodedError => new CodedError('E_AGENT_FAILED', message.toWellFormed())

export const stepOverran = (): CodedError =>
  new CodedError('E_AGENT_FAILED', 'the step used more than 1 s of processor time', {
    details: { kind: 'out-of-time' },
  })

const API_OF: Record<string, string> = { timers: 'me.after', sends: 'me.send', effects: 'me.do', set: 'me.state' }

/** @returns the outcome of a finished step, or the skills for which it waits @throws {CodedError} E_AGENT_FAILED */
export function parseOutput(text: string): Outcome | SkillCall[] {
  let parsed
  try {
    parsed = output.safeParse(JSON.parse(text))
  } catch {
    throw stepFailed('the script has damaged its environment')
  }
  if (!parsed.success) {
    const { path, message } = parsed.error.issues[0]!
    const field = typeof path.at(-1) === 'string' ? String(path.at(-1)) : 'key'
    throw stepFailed(`${API_OF[String(path[1])] ?? 'me.call'} has an invalid ${field}: ${message}`)
  }
  const { done, calls, thrown } = parsed.data
  if (thrown !== undefined) throw stepFailed(describeException(thrown).slice(0, 1000))
  if (done === undefined && calls === undefined) throw stepFailed('the script has damaged its environment')
  return done ?? calls!
}

const sizeOf = (key: string, json: string): number => Buffer.byteLength(key) + Buffer.byteLength(json)

/** @throws {CodedError} if the step or the state after it is over a limit */
export function checkLimits(state: ReadonlyMap<string, string>, done: Outcome): void {
  smallJson('the reply', done.reply, LIMITS.stepBytes)
  const { set, removed, timers, sends, effects } = done
  let entries = set.length + removed.length + timers.length + sends.length + effects.length
  if (entries === 0) return
  if (entries > MAX_STEP_ENTRIES) throw stepFailed(`the step changes ${entries} entries, and the limit is 100`)
  const counted = (what: string, item: unknown): string => {
    const json = smallJson(what, item, LIMITS.valueBytes)
    entries += partsIn(Buffer.byteLength(json) + WRAPPING_BYTES)
    return json
  }
  const after = new Map(state)
  for (const key of removed) after.delete(key)
  for (const [key, item] of set) after.set(key, counted(`the state "${key}"`, item))
  for (const timer of timers) counted(`the data of the timer "${timer.name}"`, timer.data)
  for (const { to, arg } of sends) counted(`the message to ${to}`, arg)
  for (const { skill, params, tag } of effects) counted(`the call of ${skill}`, [params, tag])
  if (Buffer.byteLength(JSON.stringify([set, timers, sends, effects])) > LIMITS.stepBytes)
    throw stepFailed(`the step changes more than the limit of ${LIMITS.stepBytes / 1024} KiB`)
  if (entries > MAX_STEP_ENTRIES)
    throw stepFailed(`the step changes ${entries} entries, counting every 4 KiB of a value, and the limit is 100`)
  let bytes = 0
  for (const [key, json] of after) bytes += sizeOf(key, json)
  if (after.size > MAX_STATE_KEYS || bytes > LIMITS.stateBytes) {
    const limit = `the limits are 1000 keys and ${LIMITS.stateBytes / 1024} KiB`
    throw stepFailed(`the state would have ${after.size} keys and ${bytes} bytes; ${limit}`)
  }
}
