// The real owners' driver and the real commands on a simulated cell: time is virtual, members apply the log late,
// proposals are lost, delayed past their timeout or refused, and members are cut off, killed and replaced as owners.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { applyEntry, CORE_COMMANDS, createCommandTable, initialState } from '../../consensus/cell-state/index.ts'
import { BATCH } from '../../node/extras/compute/agents/limits.ts'
import { Batcher } from '../../node/mesh/cell/batcher.ts'
import { COMMANDS } from '../../node/extras/compute/agents/commands.ts'
import { Host } from '../../node/extras/compute/agents/host.ts'
import { NOTHING } from '../../node/extras/compute/agents/outcome.ts'
import { agentRecords, data, mail } from '../../node/extras/compute/agents/records.ts'
import { Vault } from '../../node/extras/compute/agents/vault.ts'
import { entriesOf } from '../../node/extras/compute/agents/work.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { Dice } from './dice.ts'

const TABLE = createCommandTable([...CORE_COMMANDS, ...COMMANDS])
const MEMBERS = ['a', 'b', 'c']
const SETTINGS = { first: { methods: ['note', 'count', 'cron'], cron: '* * * * * *' }, second: { methods: ['note'] } }
const TURN_MS = 40

/** `first` records what it gets, passes it on to `second`, and has an effect for some messages. */
function script({ name, state }, { method, arg }) {
  const { notes = [], slots = [] } = Object.fromEntries(state.map(([key, text]) => [key, JSON.parse(text)]))
  if (method === 'count') return { ...NOTHING, reply: notes.length }
  if (method === 'cron') return { ...NOTHING, set: [['slots', [...slots, arg.slot]]] }
  const sends = name === 'first' ? [{ to: 'second', method, arg }] : []
  const effects = name === 'first' && arg % 4 === 0 ? [{ skill: 'tell', params: { note: arg } }] : []
  return { ...NOTHING, reply: notes.length, set: [['notes', [...notes, arg]]], sends, effects }
}

export class AgentSimulation {
  time = 1_800_000_000_000
  /** By note: its position in the state as `ask` replied it, or null for `send`. */
  readonly acknowledged = new Map<number, number | null>()
  readonly effects = new Set<number>()
  readonly violations: string[] = []
  /** The commands of former owners that reached the log. */
  fenced = 0
  /** Is told of each command that was applied, with the member that proposed it. */
  observe = (_request, _verdicts, _tree, _by) => {}
  readonly #dice: Dice
  readonly #vault = new Vault(new Uint8Array(32))
  readonly #log = [{ state: initialState(), keys: [] }]
  readonly #members = new Map()
  #timers = []
  #faultRate = 0.1
  #lastNote = 0

  constructor(seed: number) {
    this.#dice = new Dice(seed)
    this.append({ type: 'agent-code', code: 'x', from: 0, count: 1, parts: [Uint8Array.of(1)] })
    for (const [name, settings] of Object.entries(SETTINGS))
      this.append({ type: 'agent-start', name, code: 'x', settings: JSON.stringify(settings), owner: 'a' })
    for (const name of MEMBERS) this.#boot(name)
  }

  get tree() {
    return this.#log.at(-1).state.tree
  }

  stateOf(name: string) {
    return Object.fromEntries(entriesOf(this.tree, this.#vault, name, 's').map(([, entry]) => entry))
  }

  async run(turns: number): Promise<void> {
    for (let turn = 0; turn < turns; turn++) {
      if (this.#dice.chance(0.04)) this.#disturb()
      if (this.#dice.chance(0.3)) void this.#client(++this.#lastNote)
      if (this.#dice.chance(0.2)) void this.#read()
      await this.#turn()
    }
    this.#faultRate = 0
    for (const member of this.#members.values()) member.isCut = false
    const isBusy = () => mail.use(this.tree).keys > 0 || !data.keys(this.tree, 'first/o/').next().done
    for (let calm = 0, turn = 0; calm < 100; turn++) {
      if (turn > 5000) throw new Error('the agents do not finish their work')
      calm = isBusy() ? 0 : calm + 1
      await this.#turn()
    }
    for (const { host } of this.#members.values()) host.stop()
  }

  #after(ms, run) {
    const timer = { at: this.time + ms, run }
    this.#timers.push(timer)
    return () => (timer.run = () => {})
  }

  #pause(ms = this.#dice.exponential(25)) {
    return new Promise((resolve) => this.#after(ms, resolve))
  }

  async #turn() {
    this.time += TURN_MS
    const due = this.#timers.filter(({ at }) => at <= this.time).sort((a, b) => a.at - b.at)
    this.#timers = this.#timers.filter(({ at }) => at > this.time)
    for (const timer of due) timer.run()
    for (const member of this.#members.values()) if (this.#dice.chance(0.5)) this.#catchUp(member)
    await nextTurn()
    await nextTurn()
  }

  append(request, by) {
    const index = this.#log.length
    const v = request.type.endsWith('-large') ? 6 : 5
    const head = { v, id: `c.${index}`, session: { client: 'c', opened: 0, sequence: index }, time: this.time }
    const entry = { index, term: 1, kind: 'normal', data: TABLE.codec.encode({ ...head, ...request }) }
    const { state, result, changes } = applyEntry(this.#log.at(-1).state, entry, undefined, TABLE)
    if (!result.ok) this.violations.push(`${request.type}: ${result.code}`)
    this.#log.push({ state, keys: changes.map(({ key }) => key) })
    this.observe(request, result.value, state.tree, by)
    return result.value
  }

  #catchUp(member) {
    if (member.isCut) return
    const keys = this.#log.slice(member.applied + 1).flatMap((entry) => entry.keys)
    member.applied = this.#log.length - 1
    member.tree = this.tree
    member.host.update(keys)
  }

  #commit(member, type, items) {
    const isFormer = ({ agent }) =>
      type === 'agent-steps-large' && agentRecords.get(this.tree, agent).owner !== member.name
    const former = items.map(isFormer)
    const verdicts = this.append({ type, items }, member.name)
    if (former.includes(true)) this.fenced += 1
    if (former.some((is, at) => is && verdicts[at] === 'd')) this.violations.push('a former owner changed an agent')
    return verdicts
  }

  async #propose(member, type, items) {
    await this.#pause()
    if (member.isCut || this.#dice.chance(this.#faultRate)) {
      if (this.#dice.chance(0.3)) throw new CodedError('E_NO_QUORUM', 'refused')
      if (this.#dice.chance(0.7)) this.#after(this.#dice.exponential(400), () => this.#commit(member, type, items))
      throw new CodedError('E_OUTCOME_UNKNOWN', 'late')
    }
    const verdicts = this.#commit(member, type, items)
    await this.#pause()
    if (member.isCut) throw new CodedError('E_OUTCOME_UNKNOWN', 'cut off')
    this.#catchUp(member)
    return verdicts
  }

  #boot(name) {
    const member = { name, isCut: false, applied: this.#log.length - 1, tree: this.tree }
    const run = async (guest, message) => {
      const opening = guest.opening()
      if (this.#dice.chance(0.3)) await this.#pause()
      return script(opening, message)
    }
    const barrier = async () => {
      await this.#pause()
      if (member.isCut) throw new CodedError('E_NO_QUORUM', 'cut off')
      this.#catchUp(member)
    }
    const perform = async ({ params: { note } }) => {
      if (!this.stateOf('first').notes?.includes(note)) this.violations.push('an effect came before its commit')
      this.effects.add(note)
    }
    member.host = new Host({
      self: name,
      ports: {
        cell: member,
        barrier,
        vault: this.#vault,
        steps: new Batcher((items) => this.#propose(member, 'agent-steps-large', items), BATCH),
        engine: { run, discard() {}, isAwake: () => true },
        clock: { now: () => this.time, after: (ms, task) => this.#after(ms, task) },
        count() {},
      },
      skillsOf: () => ({ check: async () => {}, checkSend() {}, perform }),
      subscribe: async () => {},
    })
    member.host.update()
    this.#members.set(name, member)
  }

  #disturb() {
    const member = this.#members.get(this.#dice.pick(MEMBERS))
    const fault = this.#dice.pick(['move', 'move', 'cut', 'kill'])
    if (fault === 'move')
      return this.append({ type: 'agent-move', moves: [[this.#dice.pick(['first', 'second']), null, member.name]] })
    member.isCut = true
    if (fault === 'cut') return this.#after(this.#dice.exponential(800), () => (member.isCut = member.isDead === true))
    member.isDead = true
    member.host.stop()
    this.#boot(member.name)
  }

  /** Asks the member that a random member takes for the owner. */
  async #ask(question) {
    const { tree } = this.#members.get(this.#dice.pick(MEMBERS))
    const { actor } = await this.#members.get(agentRecords.get(tree, 'first').owner).host.own('first')
    return actor.ask({ ...question, from: 'client', timeoutMs: 60_000 })
  }

  async #send(note) {
    const message = this.#vault.seal(JSON.stringify({ method: 'note', arg: note, from: 'client' }))
    const letter = { agent: 'first', message, hash: `send-${note}`, sentAt: null }
    await this.#propose(this.#members.get(this.#dice.pick(MEMBERS)), 'agent-send-large', [letter])
    return null
  }

  async #client(note) {
    const isAsked = this.#dice.chance(0.5)
    for (let tries = 0; tries < 5; tries++) {
      try {
        const reply = await (isAsked ? this.#ask({ method: 'note', arg: note, id: `${note}` }) : this.#send(note))
        return void this.acknowledged.set(note, reply)
      } catch (error) {
        if (!(error instanceof CodedError)) this.violations.push(error.stack)
        await this.#pause(200)
      }
    }
  }

  async #read() {
    const before = this.acknowledged.size
    const count = await this.#ask({ method: 'count' }).catch(() => undefined)
    if (count < before) this.violations.push('a question missed an acknowledged message')
    if (count > (this.stateOf('first').notes?.length ?? 0)) this.violations.push('a question saw an uncommitted step')
  }
}
