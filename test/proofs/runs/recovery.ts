// Two real `Recoverer`s with real signatures, and a third signer whose pledges are made up.
import { DOMAIN, NO_RECOVERY, Recoverer } from '../../../consensus/chain/index.ts'
import { sealRecovery, signedBody, statementOf } from '../../../consensus/chain/recovery/statement.ts'
import { stateCodec } from '../../../consensus/chain/state-codec.ts'
import { TestMesh } from '../../unit/consensus/chain/mesh.ts'

/** The model counts from 0, so this must be a multiple of four. */
const BASE = 4
const CRASH = new Error('the power is cut')
const mesh = new TestMesh({ a: 1, b: 1, c: 1, d: 1 })
mesh.advanceTo(BASE)
const [a, b, liar] = ['a', 'b', 'c'].map((cell) => mesh.cell(cell)[0])
const ABANDONED = mesh.build().block.value
const entryOf = ({ key }) => ({ generation: 0, members: [key], validators: [key] })
const numberOf = (statement) =>
  statement ? 2 * (statement.record.height - BASE) + statement.record.abandoned.length : 0
const signatureOf = (node, statement) => node.sign(DOMAIN.vote, signedBody(statement))
const tellingOf = ({ statement: { record, block } }) => ({ height: record.height, after: BASE, value: block.value })

class Signer {
  memory = NO_RECOVERY
  wal = BASE + 1
  signed = new Map()
  /** The recovery that another node has just told of, and the name of the step that follows it. */
  offered = undefined

  constructor(number, dice, note) {
    Object.assign(this, { number, dice, node: [a, b][number] })
    this.note = (step, args = []) => note(step, [number, ...args], this.view)
  }

  get view() {
    const own = this.followed ? 0 : numberOf(this.statement)
    return this.wal - BASE + 100 * own + 10_000 * numberOf(this.followed?.statement)
  }

  async start() {
    const { state } = mesh
    const now = () => state.time
    const done = async () => {}
    const ports = {
      self: this.node,
      epochs: mesh.ports,
      now,
      epochTime: now,
      elapsed: () => 0,
      generation: () => 0,
      isDue: () => false,
      isStalled: () => true,
      isCurrent: async () => true,
      speaksForCell: () => false,
      stopVoting: async () => [],
      resumeVoting: done,
      state: () => this.state ?? state,
      followed: () => (this.followed ? [tellingOf(this.followed)] : []),
      entry: () => entryOf(this.node),
      votedHeight: () => this.wal,
      sign: async (domain, body) => this.node.sign(domain, body),
      fetch: async () => this.offered.recovery.bytes,
      save: async (memory) => this.#save(memory),
      voteFrom: async (height) => this.#wrote('moveLog', { wal: height }),
      follow: async (recovery) => {
        this.followed = recovery
        this.state = { ...recovery.statement.state, height: recovery.certificate.height }
        this.note(...(this.offered?.step ?? ['complete']))
      },
    }
    this.recoverer = new Recoverer(ports, this.memory)
    if (this.memory.request === null) await this.recoverer.request({ without: ['d'], accept: [], isWithdrawn: false })
    await this.recoverer.step()
  }

  #save(memory) {
    const isChanged = memory.signed !== this.memory.signed && !this.followed
    this.memory = memory
    if (!isChanged) return
    const statement = memory.signed && statementOf(stateCodec.decode(memory.signed), mesh.ports)
    if (statement) this.signed.set(numberOf(statement), statement)
    this.#wrote(statement ? 'sign' : 'giveUp', { statement })
  }

  #wrote(step, changes) {
    Object.assign(this, changes).note(step)
    if (step === 'moveLog' && !this.other.followed && this.dice.chance(0.5)) this.other.hear(this)
    if (this.dice.chance(0.1)) throw CRASH
  }

  async step() {
    try {
      await this.recoverer.step()
    } catch (error) {
      if (error !== CRASH) throw error
      this.note('crash')
      this.heard = this.told = undefined
      await this.start()
    }
  }

  hear({ node, recoverer: { standing } }) {
    const heard = `${standing.pledge.floor} ${standing.pledge.signed?.value}`
    if (heard !== this.heard) this.note('hear')
    this.heard = heard
    this.recoverer.hear(node, standing)
  }

  hearLiar(raise, variant, signs) {
    const { height, head, time } = mesh.state
    const statement = signs ? this.statement : undefined
    const told = `${raise} ${variant} ${numberOf(statement)}`
    if (raise + variant === 0 && signs && told !== this.told) this.note('cooperate')
    else this.note('lie', [raise, variant, signs])
    this.told = told
    const signed = statement ? { ...tellingOf({ statement }), signature: signatureOf(liar, statement) } : null
    const terms = { without: ['d'], floor: BASE + 3 + raise, time, precommitted: variant ? [ABANDONED] : [] }
    const pledge = { ...terms, height, head, entry: entryOf(liar), signed }
    this.recoverer.hear(liar, { request: null, pledge, followed: [] })
  }

  async hearOf(from, recovery, ...step) {
    if (recovery.certificate.height <= (this.followed?.certificate.height ?? 0)) return
    this.offered = { recovery, step }
    this.recoverer.hear(from, { request: null, pledge: null, followed: [tellingOf(recovery)] })
    await this.step()
  }
}

export default async function run(dice, note) {
  const signers = [0, 1].map((number) => new Signer(number, dice, note))
  for (const signer of signers) await Object.assign(signer, { other: signers[1 - signer.number] }).start()
  for (let count = 0; count < 60; count++) {
    const [one, other] = dice.chance(0.5) ? signers : signers.toReversed()
    const statement = dice.pick([...one.signed].filter(([number]) => other.signed.has(number)))?.[1]
    if (statement !== undefined && dice.chance(0.08)) {
      const signatures = statement.state.validators.map(({ key }) => {
        return { validator: key, signature: signatureOf(mesh.node(key), statement) }
      })
      await one.hearOf(liar, sealRecovery(statement, signatures), 'offer', [numberOf(statement)])
    } else if (other.followed && dice.chance(0.3)) await one.hearOf(other.node, other.followed, 'adopt')
    else if (one.followed) continue
    else if (dice.chance(0.4)) await one.step()
    else if (!other.followed && dice.chance(0.5)) one.hear(other)
    else if (count < 25) one.hearLiar(dice.whole(0, 3), dice.whole(0, 1), dice.whole(0, 1))
    else one.hearLiar(0, 0, 1)
  }
}
