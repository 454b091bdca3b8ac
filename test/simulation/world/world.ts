/** The machines of a run. The world reaches the product only through commands, signals and the API. */
import { appendFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Action } from '../../../protocols/shared/advice.ts'
import type { SimulatedProcess, System } from '../system/index.ts'
import { Failure } from './failure.ts'
import { Ledger } from './ledger.ts'
import type { Answer, Cell, Feature, Kind, Node, Receipt } from './types.ts'

const NAMES = 'ash bay cob dew elm fir gum hop ivy jay koa lime moss nut oak pine reed sage teak yew'.split(' ')
/** A person interrupts a command after this time. */
const LONGEST_COMMAND_MS = 240_000
/** A service manager kills a node that takes longer to stop. */
const LONGEST_STOP_MS = 90_000
const REPLICATION_MS = 300
/** The default of ten minutes would fill most runs with waiting. */
export const REPAIR_GRACE_S = 20
export const SCRUB_PERIOD_S = 180

export const isFull = ({ kind }: Node): boolean => kind === 'voter' || kind === 'sleeper'
export const isRunning = (node: Node): boolean => node.process !== undefined && !node.isPaused
export const canWrite = (node: Node): boolean => isRunning(node) && (isFull(node) || node.kind === 'light')
export const dialAddress = ({ address, peerId }: Node): string => `${address}/p2p/${peerId}`

export interface Listener {
  /** @param isTyped - whether the line belongs to the commands that retell the run */
  note(line: string, isTyped: boolean): void
  /** The run goes on only if the failure is a known one. */
  report(failure: Failure): void
}

interface CommandOptions {
  input?: string
  onSpawn?(process: SimulatedProcess): void
}

export class World {
  readonly system: System
  readonly ledger = new Ledger()
  readonly cells: Cell[] = []
  readonly nodes: Node[] = []
  readonly features: Feature[] = []
  /** The environment of every command and node. */
  readonly env: Record<string, string> = {
    KAIROS_PINS_REPAIR_GRACE_S: String(REPAIR_GRACE_S),
    KAIROS_CONTENT_SCRUB_PERIOD_S: String(SCRUB_PERIOD_S),
  }
  /** The kinds of the steps since the last checks. */
  readonly happened = new Set<string>()
  /** The CIDs that the operators have unpinned on the advice of `doctor`. */
  readonly givenUp = new Set<string>()
  /** The steps that have begun since the last checks. The first one, while it is alone, meets a healthy mesh. */
  stepsBegun = 0
  meshId = ''
  /** The sum of all leaps of wrong clocks. No time that a node has seen is further from the truth. */
  clockLeapsMs = 0
  readonly #listener: Listener
  readonly #stopping = new Set<SimulatedProcess | undefined>()
  readonly #runs: [Node, SimulatedProcess][] = []
  readonly #counts = new Map<string, number>()

  constructor(system: System, listener: Listener) {
    this.system = system
    this.#listener = listener
  }

  note(line: string, isTyped = false): void {
    this.#listener.note(this.shorten(line), isTyped)
  }

  /** Reports a broken promise after which the model still holds. Throw a `Failure` for any other. */
  report(check: string, detail: string): void {
    this.#listener.report(new Failure(check, detail))
  }

  /** Reports that a cell does not show a write that it owes. */
  reportLost(receipt: Receipt, detail: string): void {
    const survivors = [...receipt.holders].filter(({ state }) => state === 'member').map(({ id }) => id)
    receipt.isVoid = true
    if (receipt.cell.isRecovered)
      this.report('a recovery drops a write that has survived', `${detail}; ${survivors} had it`)
    else this.report('an acknowledged write is lost', detail)
  }

  /** Replaces paths, tickets and peer ids with what a reader needs. */
  shorten(text: string): string {
    return text
      .replaceAll(/--path \S+ /g, '')
      .replaceAll(`${this.system.root}/`, '')
      .replaceAll(/kairos1\w+/g, 'TICKET')
      .replaceAll(/12D3Koo\w+/g, (peerId) => `<${this.nodes.find((one) => one.peerId === peerId)?.id ?? 'peer'}>`)
      .replaceAll(/[\w=-]{200,}/g, 'TOKEN')
      .replaceAll(/\s+/g, ' ')
      .trim()
  }

  /** @returns a name such as `key-3` that no earlier call has returned */
  numbered(noun: string): string {
    this.#counts.set(noun, (this.#counts.get(noun) ?? 0) + 1)
    return `${noun}-${this.#counts.get(noun)}`
  }

  isNameTaken(name: string): boolean {
    return this.nodes.some(({ id, names }) => id === name || names.includes(name))
  }

  unusedName(): string {
    for (let round = 1; ; round++) {
      const name = NAMES.map((one) => (round === 1 ? one : one + round)).find((one) => !this.isNameTaken(one))
      if (name !== undefined) return name
    }
  }

  addCell(name: string): Cell {
    this.cells.push({ name, isRecovered: false, hadAccident: false, isGone: false, backups: [] })
    return this.cells.at(-1)!
  }

  addNode(id: string, cell: Cell, kind: Kind): Node {
    const machine = this.system.machine(id)
    const [path, address] = [join(machine.home, 'node'), `/ip4/${machine.host}/tcp/${19_000 + this.nodes.length}`]
    this.nodes.push({ id, names: [id], cell, kind, machine, path, address, peerId: '', state: 'joining' })
    return this.nodes.at(-1)!
  }

  liveCells(): Cell[] {
    return this.cells.filter((cell) => this.fullNodes(cell).length > 0)
  }

  /** The members of one cell or of all, whether they run or not. */
  members(cell?: Cell): Node[] {
    return this.nodes.filter((one) => one.state === 'member' && (cell === undefined || one.cell === cell))
  }

  fullNodes(cell?: Cell): Node[] {
    return this.members(cell).filter(isFull)
  }

  /** Starts a node unless it runs. @returns whether it has become ready */
  async start(node: Node): Promise<boolean> {
    if (node.isOff || node.state === 'lost') return false
    if (node.process === undefined) {
      const process = this.#spawn(node, ['run', '--json'])
      this.#runs.push([node, process])
      Object.assign(node, { process, lastError: undefined })
      this.note(`${node.id}$ kairos run`, true)
      void process.end.then(({ code, stderr }) => {
        if (node.process === process) node.process = undefined
        if (!code) return
        const answer = readAnswer(node, { code, stdout: '', stderr })
        const [text, cause = 'E_INTERNAL'] = [explain(answer), answer.error?.code]
        node.lastError = { code: cause, text, actions: listActions(answer) }
        this.note(`${node.id} stops: ${text}`, true)
        if (/^E_(INTERNAL|INVARIANT)/.test(cause)) this.report('a node crashes', `${node.id}: ${text}`)
        else if (/CORRUPT|DAMAGED|DIVERGED/.test(cause) && !node.isDamaged)
          this.report('a store breaks on a sound disk', `${node.id}: ${text}`)
      })
    }
    return Promise.race([node.process!.ready, delay(LONGEST_COMMAND_MS, false)])
  }

  async stop({ process }: Node, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const timer = setTimeout(() => process?.kill('SIGKILL'), LONGEST_STOP_MS)
    // A second request would make the node give up its orderly stop.
    if (signal === 'SIGKILL' || !this.#stopping.has(process)) process?.kill(signal)
    this.#stopping.add(process)
    await process?.end
    clearTimeout(timer)
  }

  /** Puts the log of each node beside the disks. */
  writeLogs(): void {
    for (const [{ id }, { stderr }] of this.#runs)
      appendFileSync(
        join(this.system.root, `${id}.log`),
        stderr.replaceAll(/.+/g, (line) => this.shorten(line)),
      )
  }

  /** The operator switches a node off for good. */
  async retire(node: Node): Promise<void> {
    if (node.state !== 'lost') node.state = 'retired'
    this.note(`${node.id} is retired`)
    await this.stop(node)
  }

  /** The machine is gone with its disk. */
  async lose(node: Node): Promise<void> {
    node.state = 'lost'
    await node.machine.cutPower()
    this.noteLoss(node)
  }

  noteLoss(node: Node): void {
    for (const feature of this.features) feature.onLoss?.(node)
  }

  /** Keeps other jobs of the operator away from these nodes during the work. */
  async occupy<T>(nodes: Node[], work: () => Promise<T>): Promise<T> {
    for (const node of nodes) node.isBusy = true
    return work().finally(() => nodes.forEach((node) => (node.isBusy = false)))
  }

  /** Types a command that changes something, with `--json`. It may fail, but never with an internal error. */
  type(node: Node, command: string | string[], options?: CommandOptions): Promise<Answer> {
    return this.#command(node, command, true, options)
  }

  /** As `type`, while the machine reaches no other. Only then does a new generation begin beside members that run. */
  typeOffline(node: Node, command: string, options?: CommandOptions): Promise<Answer> {
    const others = this.nodes.filter((one) => one !== node).map(({ machine }) => machine)
    return this.system.network.hide(node.machine, others, () => this.type(node, command, options))
  }

  /** As `type`, for the command of a check, which a retold run leaves out. */
  ask(node: Node, command: string | string[], options?: CommandOptions): Promise<Answer> {
    return this.#command(node, command, false, options)
  }

  /** Reads a route of the API, which costs less than a command. @returns undefined if the node refuses or is silent */
  async get(node: Node, route: string): Promise<any> {
    const answer = await this.request(node, `/api/v1/${route}`)
    return answer?.status === 200 ? JSON.parse(answer.text) : undefined
  }

  /** Calls the API, by default as the node's owner. @returns undefined if the node is silent */
  async request(node: Node, path: string, { token, ...init }: RequestInit & { token?: string } = {}) {
    if (!isRunning(node)) return undefined
    const read = (name: string): string => readFileSync(join(node.path, name), 'utf8').trim()
    try {
      const headers = { authorization: `Bearer ${token ?? read('api.token')}` }
      const response = await fetch(read('api') + path, { ...init, headers, signal: AbortSignal.timeout(15_000) })
      return { status: response.status, text: await response.text() }
    } catch {
      return undefined
    }
  }

  /** Records a write that this node has just acknowledged, and finds out which disks have it. */
  async acknowledge(node: Node): Promise<Receipt> {
    const receipt = this.ledger.record(node.cell)
    if (isFull(node) && !node.isDamaged) receipt.holders.add(node)
    const written = isFull(node) ? await this.get(node, 'cell') : undefined
    if (!written?.leader) return receipt
    await delay(REPLICATION_MS)
    for (const other of this.fullNodes(node.cell)) {
      const seen = await this.get(other, 'cell')
      const isSameHistory = seen?.leader === written.leader && seen.generation === written.generation
      if (isSameHistory && seen.appliedIndex >= written.appliedIndex && !other.isDamaged) receipt.holders.add(other)
    }
    return receipt
  }

  /** Looks again at growing intervals. @returns the first truthy result, or undefined when the time is up */
  async within<T>(seconds: number, look: () => Promise<T> | T): Promise<T | undefined> {
    const endMs = this.system.nowMs + 1000 * seconds
    for (let pauseMs = 250; ; pauseMs = Math.min(1.6 * pauseMs, 8000)) {
      const seen = await look()
      if (seen) return seen
      if (this.system.nowMs >= endMs) return undefined
      await delay(pauseMs)
    }
  }

  /** Fails the check unless `findFault` finds nothing in time. It returns a text that says what is wrong. */
  async expectWithin(seconds: number, check: string, findFault: () => Promise<unknown>): Promise<void> {
    let fault: unknown
    if (!(await this.within(seconds, async () => !(fault = await findFault())))) throw new Failure(check, String(fault))
  }

  /** Asks until a command succeeds, as every command must in a mesh that looks healthy. */
  async insist(node: Node, command: string | string[], options?: CommandOptions): Promise<Answer> {
    let answer!: Answer
    const words = splitWords(command)
    await this.expectWithin(60, `${words[0]} fails although doctor is content`, async () => {
      answer = await this.ask(node, words, options)
      return !answer.ok && `${node.id}$ kairos ${words.join(' ')}: ${explain(answer)}`
    })
    return answer
  }

  #spawn(node: Node, args: string[], input?: string): SimulatedProcess {
    const env = { ...this.env, KAIROS_NETWORK_LISTEN: node.address }
    return node.machine.spawn(['--path', node.path, ...args], { input, env })
  }

  async #command(node: Node, command: string | string[], isTyped: boolean, options: CommandOptions = {}) {
    if (node.isOff || node.state === 'lost')
      return readAnswer(node, { code: null, stdout: '', stderr: 'the machine is off' })
    const words = splitWords(command)
    const process = this.#spawn(node, [...words, '--json'], options.input)
    options.onSpawn?.(process)
    const timer = setTimeout(() => process.kill('SIGKILL'), LONGEST_COMMAND_MS)
    const answer = readAnswer(node, await process.end)
    clearTimeout(timer)
    const line = `${node.id}$ kairos ${words.join(' ')}`
    const outcome = [answer.ok ? '' : `exit ${answer.code ?? 'by a kill'}:`, answer.json.done, explain(answer)].join(
      ' ',
    )
    this.note(outcome.trim() === '' ? line : `${line} # ${outcome}`, isTyped)
    if (/"E_(INTERNAL|INVARIANT)"/.test(answer.stderr))
      this.report('a command has an internal error', `${line}: ${outcome}`)
    return answer
  }
}

/** @returns the error, the problems and the advice that a command has printed */
export function explain({ ok, json, stderr, error }: Answer): string {
  const refusal = error
    ? `${error.code}: ${error.message}; ${error.hint ?? ''}`
    : (json.problem?.message ?? stderr.slice(-400))
  return [json.problems ?? [], json.advice ?? [], ok ? [] : refusal].flat().join(' ')
}

export const runnable = (actions: Action[] = []): Action[] => actions.filter(({ isMention }) => !isMention)

export function listActions({ json, error }: Answer): Action[] {
  return [json.actions, error?.actions, json.problem?.actions]
    .flatMap((actions) => runnable(actions))
    .map((one) => (one.on === 'validators' && json.line ? { ...one, args: ['--accept', json.line] } : one))
}

function splitWords(command: string | string[]): string[] {
  return typeof command === 'string' ? command.split(' ') : command
}

function readAnswer(node: Node, { code, stdout, stderr }: Pick<Answer, 'code' | 'stdout' | 'stderr'>): Answer {
  const rows = readDocuments(stdout)
  // The log of a node has errors too, but each beside its level.
  const { error } = readDocuments(stderr).findLast((one) => one.error && one.level === undefined) ?? {}
  return { node, error, ok: code === 0, code, stdout, stderr, rows, json: rows.at(-1) ?? {} }
}

/** A command prints one document, or one in each line, or content that is no JSON. */
function readDocuments(text: string): any[] {
  try {
    return [JSON.parse(text) ?? {}]
  } catch {
    return text.includes('\n') ? text.split('\n').flatMap(readDocuments) : []
  }
}
