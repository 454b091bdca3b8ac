import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { advice, bad, lasting, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { lostHeadIn } from '../lost-head.ts'
import { readMeta, writeMeta } from '../past/databases.ts'
import type { RunningJournal } from '../running.ts'
import type { WitnessStatus } from '../schemas.ts'

const FAULT = 'fault'
const DAY_MS = 86_400_000

export type Problem = WitnessStatus['problems'][number]

/** The part of self-observation that every node loads: what the start can check, and what has been found. */
export class Observer {
  /** A damaged or rewritten journal does not heal, so the first fault of a journal is stored. */
  fault: (Problem & { origin: string; time: number }) | undefined
  stalled: Problem[] = []
  readonly node: NodeContext
  readonly running: RunningJournal
  readonly everyMs: number
  readonly startedAt: number
  #observing: Promise<unknown> = Promise.resolve()

  constructor(node: NodeContext, running: RunningJournal, everyMs: number) {
    this.node = node
    this.running = running
    this.everyMs = everyMs
    this.startedAt = node.clock.now()
  }

  /** Compares the journal with what this node and its witnesses had signed before the node stopped. */
  async open(headAtStop: string | undefined): Promise<void> {
    const { database, journal, cosignatures } = this.running
    this.fault = JSON.parse((await readMeta(database, FAULT)) ?? 'null') ?? undefined
    const lost = headAtStop && (await lostHeadIn(headAtStop, journal).catch(() => undefined))
    const [unfit] = cosignatures.unfit
    const signer = lost ? 'this node' : unfit && `the witness ${this.nameOf(unfit.id)}`
    if (signer === undefined) return
    const text = `its first ${(lost || unfit!).size} entries are not those that ${signer} signed`
    await this.noteFault({ kind: 'rewritten', text })
  }

  /** Checks the journal now. Observations never overlap. */
  observe(): Promise<WitnessStatus> {
    const done = this.#observing.then(async () => (await import('./observe.ts')).observe(this))
    this.#observing = done.catch(() => undefined)
    return done
  }

  nameOf(peerId: string): string {
    return this.node.membership.recall(peerId)?.name || peerId
  }

  async noteFault(problem: Problem, origin = this.running.journal.origin): Promise<void> {
    if (this.fault?.origin === origin) return
    this.fault = { ...problem, origin, time: this.node.clock.now() }
    this.node.log.forComponent('kairos:journal').error(`the journal of this node was ${problem.kind}: ${problem.text}`)
    await writeMeta(this.running.database, FAULT, JSON.stringify(this.fault))
  }

  /** A witness soon makes the node leave a rewritten journal, so its fault is told for another day. */
  describeEarlierFault(): string | undefined {
    const { fault, running, node } = this
    if (fault === undefined || fault.origin === running.journal.origin || node.clock.now() - fault.time > DAY_MS)
      return undefined
    return `the previous journal of this node was ${fault.kind}: ${fault.text}`
  }

  checks(): Finding[] {
    const [{ fault }, earlier] = [this, this.describeEarlierFault()]
    const cause = 'check the disk, and who can write to the directory of the node'
    const findings = this.stalled.map(({ text }) => advice('own witness', text, 'start that witness, or remove it'))
    if (earlier !== undefined)
      findings.push(
        lasting(warning('own journal', earlier, cause), 'a new journal has begun, and this ends after a day'),
      )
    if (fault?.origin !== this.running.journal.origin) return findings
    const remedy = suggest`${cause}; then begin a new journal with ${command('journal renew', ['--yes'])}`
    return [bad('own journal', `the journal of this node was ${fault.kind}: ${fault.text}`, remedy), ...findings]
  }
}
