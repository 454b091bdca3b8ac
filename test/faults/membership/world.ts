/** Real nodes, which the test reaches only through commands and signals, and what their operators know about them. */
import assert from 'node:assert/strict'
import { appendFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { KeyedLock } from '../../../protocols/shared/keyed-lock.ts'
import { startKairos, type Ended } from '../../helpers/kairos.ts'
import { freePort } from '../../helpers/ports.ts'
import { document, eventually, type Stage } from '../../helpers/processes.ts'
import type { Dice } from '../../simulation/dice.ts'

export type Kind = 'voter' | 'sleeper' | 'light'

export interface Cell {
  name: string
  /** The keys whose writes were acknowledged, and their values. */
  keys: Map<string, string>
  /** The pins that were acknowledged, and their content. */
  files: Map<string, string>
  /** While this is set, an accident may take acknowledged writes with it. */
  isAtRisk: boolean
  /** A revoked member's rights go to nobody, so only then may the operator have to get a right back. */
  mayLackRights: boolean
  isLost: boolean
  motions: number
}

export interface Machine {
  /** The name of its directory, and its first name in the cell. */
  id: string
  name: string
  cell: Cell
  kind: Kind
  /** Only a `member` is kept running and asked for advice. An `away` member is off until the step has ended. */
  state: 'new' | 'member' | 'away' | 'gone'
  address: string
  peerId: string
  label?: string
  process?: { end: Promise<Ended>; stop(signal?: NodeJS.Signals): Promise<Ended> }
}

interface Said extends Ended {
  /** The last document that the command printed. */
  json: any
}

/** These commands change a directory themselves, so they run in a process that can be killed. */
const OFFLINE = /^(recover|restore|cell (recover|rejoin))\b/

export class World {
  readonly stage: Stage
  readonly cells: Cell[] = []
  readonly machines: Machine[] = []
  meshId = ''
  readonly #bin: string | undefined
  readonly #patienceMs: number
  readonly #trace: string
  readonly #locks = new KeyedLock()
  readonly #end = new AbortController()
  readonly #outages = new Set<Promise<unknown>>()
  readonly #commands = new Map<Machine, () => unknown>()
  #advice: Promise<unknown> | undefined
  #names = 0

  /** @param bin - the program of the nodes, if it is not that of this checkout */
  constructor(stage: Stage, bin: string | undefined, patienceMs: number) {
    this.stage = stage
    this.#bin = bin
    this.#patienceMs = patienceMs
    this.#trace = process.env['MEMBERSHIP_TRACE'] ?? stage.path('trace.log')
  }

  /** Makes every action that still runs fail at its next command. */
  end(): void {
    this.#end.abort()
  }

  note(line: string): void {
    if (!this.#end.signal.aborted) appendFileSync(this.#trace, `${new Date().toISOString().slice(11, 23)} ${line}\n`)
  }

  newName(kind: string): string {
    return `${kind}-${++this.#names}`
  }

  newCell(name: string): Cell {
    return { name, keys: new Map(), files: new Map(), isAtRisk: false, mayLackRights: false, isLost: false, motions: 0 }
  }

  async newMachine(cell: Cell, kind: Kind): Promise<Machine> {
    const id = this.newName(`${cell.name}-${kind}`)
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`
    const machine: Machine = { id, name: id, cell, kind, state: 'new', address, peerId: '' }
    this.machines.push(machine)
    return machine
  }

  /** The members that are not away, of one cell or of all. */
  members(cell?: Cell): Machine[] {
    return this.machines.filter((one) => one.state === 'member' && (cell === undefined || one.cell === cell))
  }

  voters(cell?: Cell): Machine[] {
    return this.members(cell).filter(({ kind }) => kind === 'voter')
  }

  /** Reads a route of the API. @returns undefined while the node does not answer */
  get(machine: Machine, route: string): Promise<any> {
    return machine.process === undefined ? Promise.resolve(undefined) : document(this.stage.path(machine.id), route)
  }

  /** Starts a node unless it runs. It may refuse if it has left or its cell has gone on without it. */
  start(machine: Machine, where: 'apart' | 'here' = 'apart'): Promise<void> {
    return this.#locks.run(machine.id, this.#end.signal, async () => {
      if (machine.process !== undefined || machine.state === 'away') return
      try {
        const started = await (where === 'here' && this.#bin === undefined
          ? this.stage.run(machine.id)
          : this.stage.runApart(machine.id, [], { bin: this.#bin }))
        machine.process = started
        this.note(`${machine.id} runs`)
        void started.end.then(({ code, stderr }) => {
          if (machine.process === started) machine.process = undefined
          this.note(`${machine.id} has ended with ${code} ${code ? oneLine(stderr).slice(-400) : ''}`)
          if (stderr.includes('E_CELL_SUPERSEDED') && machine.state === 'member' && !machine.cell.isAtRisk)
            this.#end.abort(new Error(`${machine.id} was stopped by a new generation, although its cell worked`))
        })
      } catch (error) {
        this.note(`${machine.id} does not start: ${oneLine(String(error)).slice(-600)}`)
        if (!/E_CELL_SUPERSEDED|E_MEMBER_LEFT/.test(`${String(error)} ${(error as { code?: string }).code}`))
          throw error
      }
    })
  }

  stop(machine: Machine, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    return this.#locks.run(machine.id, this.#end.signal, async () => void (await machine.process?.stop(signal)))
  }

  /** The machine is lost with its disk. */
  async destroy(machine: Machine): Promise<void> {
    machine.state = 'gone'
    await this.stop(machine, 'SIGKILL')
    await rm(this.stage.path(machine.id), { recursive: true, force: true })
  }

  /** Runs a command once. It may fail, but never with an internal error. */
  async run(machine: Pick<Machine, 'id'>, command: string | string[], input?: string): Promise<Said> {
    this.#end.signal.throwIfAborted()
    const args = [...(typeof command === 'string' ? command.split(' ') : command), '--json']
    const [line, begunMs] = [args.join(' ').replace(/kairos1\w+/, 'TICKET'), Date.now()]
    const ended = await (OFFLINE.test(line)
      ? this.#runApart(machine as Machine, args)
      : this.stage.kairos(machine.id, args, { input }))
    const said = oneLine(ended.stderr + ended.stdout)
    const isRoutine = /^(doctor|kv |cat )/.test(line) && (ended.code === 0 || args[0] === 'doctor')
    const shown = ended.code === 0 && !OFFLINE.test(line) ? '' : said.slice(0, 1500)
    if (!isRoutine) this.note(`${machine.id}: ${line}: exit ${ended.code} after ${Date.now() - begunMs} ms ${shown}`)
    assert.ok(!said.includes('E_INTERNAL'), `${line} failed on ${machine.id}: ${said}`)
    return { ...ended, json: documentIn(ended.stdout) }
  }

  async #runApart(machine: Machine, args: string[]): Promise<Ended> {
    const child = startKairos(['--path', this.stage.path(machine.id), ...args], { bin: this.#bin })
    child.stdin.end()
    this.#commands.set(machine, () => child.kill('SIGKILL'))
    return this.stage.watch(child, `${machine.id}-${args[0]}`).end.finally(() => this.#commands.delete(machine))
  }

  /** Repeats a command until it succeeds, or until `done` matches its refusal because an earlier try took effect. */
  async insist(at: Machine | Cell, command: string | string[], done?: RegExp): Promise<any> {
    let tries = 0
    return this.until(`${String(command).slice(0, 80)} at ${at.name}`, async () => {
      const machines = 'id' in at ? [at] : this.voters(at)
      if (machines.length === 0) return false
      const { code, stderr, json } = await this.run(machines[tries++ % machines.length]!, command)
      if (code === 0 || done?.test(stderr)) return json
      throw new NotYet(oneLine(stderr))
    })
  }

  /** As `eventually`. A look may throw `NotYet`, whose message explains a timeout. */
  async until<T>(what: string, look: () => Promise<T | undefined | false>): Promise<T> {
    let reason = ''
    const patient = async () => {
      this.#end.signal.throwIfAborted()
      try {
        return await look()
      } catch (error) {
        if (!(error instanceof NotYet)) throw error
        reason = error.message
        return delay(400, undefined)
      }
    }
    return eventually(what, patient, this.#patienceMs).catch((error: Error) => {
      throw error.message.startsWith('not within') && reason !== '' ? new Error(`${error.message}: ${reason}`) : error
    })
  }

  /** Kills one of the victims while the work runs, or else right after it, and starts that node again. */
  async withKill<T>(dice: Dice, victims: Machine[], meanMs: number, work: () => Promise<T>): Promise<T> {
    const [victim, afterMs, downMs] = [dice.pick(victims)!, dice.exponential(meanMs), dice.exponential(700)]
    const working = work()
    const kill = async () => {
      await Promise.race([working, delay(afterMs)])
      await this.outage(async () => {
        if (victim.process === undefined) return
        this.note(`${victim.id} is killed`)
        await this.stop(victim, 'SIGKILL')
        await delay(downMs)
        if (victim.state !== 'gone') await this.start(victim)
      })
    }
    return (await Promise.all([working, kill()]))[0]
  }

  /** Runs a command that works on the directory, and kills it unless it ends within this time. */
  async runKilled(machine: Machine, command: string[], afterMs: number): Promise<Said> {
    const timer = setTimeout(() => this.#commands.get(machine)?.(), afterMs)
    return this.run(machine, command).finally(() => clearTimeout(timer))
  }

  /** For work during which machines are off that will return. Nobody would confirm a recovery meanwhile. */
  async outage<T>(work: () => Promise<T>): Promise<T> {
    while (this.#advice !== undefined) await this.#advice
    const working = work()
    this.#outages.add(working)
    return working.finally(() => this.#outages.delete(working))
  }

  /** Runs the work unless there is an outage, and lets none begin meanwhile. @returns undefined during an outage */
  async withoutOutage<T>(work: () => Promise<T>): Promise<T | undefined> {
    if (this.#outages.size > 0) return undefined
    const working = work()
    this.#advice = working.catch(() => undefined).then(() => (this.#advice = undefined))
    return working
  }
}

/** The reason why a condition does not hold yet. */
export class NotYet extends Error {}

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ')
}

function documentIn(stdout: string): unknown {
  for (const text of [stdout, stdout.trim().split('\n').at(-1)!])
    try {
      return JSON.parse(text)
    } catch {
      // The output is a stream of documents, or no document at all.
    }
  return {}
}
