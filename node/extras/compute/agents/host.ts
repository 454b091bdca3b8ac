import { featureMapKeys } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { Actor } from './actor.ts'
import type { Ports } from './ports.ts'
import { agentRecords, isPaused, type AgentRecord } from './records.ts'
import { moved } from './steps/stepper.ts'
import type { AgentEvent } from './triggers.ts'

const RECORDS = featureMapKeys('agents')
const MAIL = featureMapKeys('agent-mail')
const TOKENS = ['tokens', 'token-stolen'].map(featureMapKeys)
const MAX_LOG_LINES = 200
const MAX_LOG_CHARS = 16_384
/** An agent that has done nothing and is younger than this has missed nothing. */
const NEW_MS = 10_000

export interface LogLine {
  cursor: number
  time: number
  text: string
}

export interface Observed {
  name: string
  isAwake: boolean
  problem: string | null
}

interface Resident {
  actor: Actor
  ready: Promise<void>
  ended: AbortController
  logs: LogLine[]
  mayHear: ((event: AgentEvent) => boolean) | undefined
}

export interface HostInit {
  self: string
  ports: Omit<Ports, 'skills' | 'log'>
  skillsOf(name: string, record: AgentRecord): Ports['skills']
  /** Returns a function that says whether the current policy lets the agent hear an event. */
  hearingOf?(name: string, record: AgentRecord): (event: AgentEvent) => boolean
  /** Says why the agent may no longer run. */
  suspensionOf?(name: string, record: AgentRecord): string | undefined
  /** Feeds an agent with its triggers, and resolves when they are subscribed. */
  subscribe(name: string, actor: Actor, signal: AbortSignal, log: (line: string) => void): Promise<void>
}

/** Keeps an actor for every agent that the agreed state gives to this node. */
export class Host {
  readonly #init: HostInit
  readonly #residents = new Map<string, Resident>()
  readonly #broken = new Map<string, string>()
  /** Paused agents have no actor, but keep their logs. */
  readonly #paused = new Map<string, { born: number; logs: LogLine[] }>()
  #cursor = 0
  #isStopped = false

  constructor(init: HostInit) {
    this.#init = init
  }

  get size(): number {
    return this.#residents.size
  }

  publish(event: AgentEvent): void {
    for (const { actor, mayHear } of this.#residents.values())
      if (actor.settings.on?.includes(event.type) && mayHear?.(event)) actor.notify('event', event)
  }

  /** @param keys - the keys of the agreed state that have changed; omit them after a snapshot */
  update(keys?: readonly string[]): void {
    const { tree } = this.#init.ports.cell
    if (keys === undefined || keys.some((key) => TOKENS.some((start) => key.startsWith(start))))
      for (const name of new Set([...this.#residents.keys(), ...this.#paused.keys(), ...agentRecords.keys(tree)]))
        this.#sync(name)
    for (const key of keys ?? []) {
      if (key.startsWith(RECORDS)) this.#sync(key.slice(RECORDS.length))
      else if (key.startsWith(MAIL)) this.#residents.get(key.slice(MAIL.length, key.lastIndexOf('/')))?.actor.wake()
    }
  }

  /** Confirms with the cell that this node owns the agent. @throws {CodedError} E_AGENT_MOVED, _PAUSED, _SUSPENDED, E_NO_QUORUM */
  async own(name: string): Promise<Pick<Resident, 'actor' | 'ready' | 'logs'>> {
    await this.#init.ports.barrier()
    const record = agentRecords.get(this.#init.ports.cell.tree, name)
    if (record?.generation !== this.#residents.get(name)?.actor.record.generation) this.#sync(name)
    const resident = this.#residents.get(name)
    if (resident !== undefined) return resident
    if (isPaused(this.#init.ports.cell.tree, name))
      throw new CodedError('E_AGENT_PAUSED', `${name} is paused`, { hint: `run ${kairos(`agent resume ${name}`)}` })
    const suspension = record && this.#init.suspensionOf?.(name, record)
    if (suspension === undefined) throw moved(name)
    const [owner, member] = name.split('.')
    throw new CodedError('E_AGENT_SUSPENDED', `${name} is ${suspension}`, {
      hint: `check its script and grants, and run ${kairos(`${member ? 'collective' : 'agent'} update ${owner} FILE`)} to resume it`,
    })
  }

  async logsOf(name: string): Promise<LogLine[]> {
    return (this.#paused.get(name) ?? (await this.own(name))).logs
  }

  /** The agents that are not simply asleep. */
  observe(): Observed[] {
    const running = [...this.#residents].map(([name, { actor }]) => ({
      name,
      isAwake: actor.isAwake,
      problem: actor.problem?.slice(0, 200) ?? null,
    }))
    const broken = [...this.#broken].map(([name, problem]) => ({ name, isAwake: false, problem }))
    return [...running.filter(({ isAwake, problem }) => isAwake || problem !== null), ...broken]
  }

  stop(): void {
    this.#isStopped = true
    for (const name of this.#residents.keys()) this.#evict(name)
  }

  #evict(name: string): void {
    const resident = this.#residents.get(name)
    this.#residents.delete(name)
    this.#broken.delete(name)
    this.#paused.delete(name)
    resident?.ended.abort()
    resident?.actor.close()
  }

  #sync(name: string): void {
    const record = agentRecords.get(this.#init.ports.cell.tree, name)
    const before = this.#residents.get(name)
    const suspension = record?.owner === this.#init.self ? this.#init.suspensionOf?.(name, record) : undefined
    const isSame = before !== undefined && before.actor.record.generation === record?.generation
    if (isSame && suspension === undefined) return before.actor.wake()
    const kept = before ? { born: before.actor.record.born, logs: before.logs } : this.#paused.get(name)
    this.#evict(name)
    if (record?.owner !== this.#init.self || this.#isStopped) return
    const logs = kept?.born === record.born ? kept.logs : []
    if (isPaused(this.#init.ports.cell.tree, name)) return void this.#paused.set(name, { born: record.born, logs })
    if (suspension !== undefined) return void this.#broken.set(name, suspension)
    try {
      this.#admit(name, record, logs)
    } catch (error) {
      this.#broken.set(name, `this node cannot run it: ${messageOf(error).slice(0, 160)}`)
    }
  }

  #admit(name: string, record: AgentRecord, logs: LogLine[]): void {
    const { ports, skillsOf, subscribe } = this.#init
    let chars = logs.reduce((sum, { text }) => sum + text.length, 0)
    const log = (text: string): void => {
      const time = ports.clock.now()
      // Cursors follow the clock, so that a reader can continue on the next owner.
      this.#cursor = Math.max(this.#cursor + 1, Math.floor(time) * 1000)
      logs.push({ cursor: this.#cursor, time, text: text.slice(0, 1000).toWellFormed() })
      chars += logs.at(-1)!.text.length
      while (logs.length > MAX_LOG_LINES || chars > MAX_LOG_CHARS) chars -= logs.shift()!.text.length
    }
    const actor = new Actor(name, record, { ...ports, skills: skillsOf(name, record), log })
    const ended = new AbortController()
    const isNew = record.generation === record.born && ports.clock.now() - record.time < NEW_MS
    const ready = subscribe(name, actor, ended.signal, log).then(() => (isNew ? undefined : actor.gap('moved')))
    this.#residents.set(name, { actor, ready, ended, logs, mayHear: this.#init.hearingOf?.(name, record) })
  }
}
