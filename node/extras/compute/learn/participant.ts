import { randomBytes } from 'node:crypto'
import * as dagCbor from '@ipld/dag-cbor'
import type { PeerId } from '@libp2p/interface'
import { execute } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { peerOf } from '../../../../protocols/shared/peer-of-key.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { models } from '../models/index.ts'
import { consents, generationIn, planJoin, planRefund, type Cost } from './commands.ts'
import { makeRoomForConsent } from './consent-room.ts'
import { DataSets, priceOf } from './data-sets.ts'
import { publicKeyOf } from './masking.ts'
import { readPost } from './peer-routes.ts'
import { Peers } from './peers.ts'
import { Plans } from './plans.ts'
import { publish } from './result.ts'
import type { Joining, PlanDocument } from './routes.ts'
import { Run, type Ports, type RunRecord } from './run.ts'
import { documentOf, termsOf } from './terms.ts'
import { Trainer } from './trainer.ts'

/** A request for a post that does not exist yet is held open this long. */
const HOLD_MS = 3000
const REFUSALS = new Set(['E_BUDGET_SPENT', 'E_BUDGET_FROZEN', 'E_PLAN_JOINED', 'E_DATA_UNKNOWN', 'E_FEATURE_FULL'])

/** Joins plans for this node's operator, and connects their runs to the cell, the peers and the registry. */
export class Participant {
  readonly runs = new Map<string, Run>()
  readonly plans: Plans
  readonly data: DataSets
  readonly #node: NodeContext
  readonly #cell: CellState
  readonly #peers: Peers
  readonly #trainer: Trainer
  readonly #onRound: () => void

  constructor(node: NodeContext, onRound: () => void) {
    this.#node = node
    this.#cell = node.cellState!
    this.#onRound = onRound
    this.#peers = new Peers(node)
    this.plans = new Plans(node, this.#peers, (id) => this.runs.has(id))
    this.data = new DataSets(node.store('learn'), this.#cell, (name) => this.#chargedTo(name))
    this.#trainer = new Trainer(node, this.data)
  }

  async start(): Promise<void> {
    await this.data.load()
    await this.plans.load()
    for await (const [key, value] of this.#node.store('learn').entries({ gt: 'run/', lt: 'run0' }))
      this.#open(Buffer.from(key).toString().slice('run/'.length), dagCbor.decode(value))
    for (const id of this.runs.keys()) this.#drive(id)
  }

  async stop(): Promise<void> {
    await Promise.all([...this.runs.values()].map((run) => run.stop()))
    await this.#trainer.stop()
  }

  show(id: string): PlanDocument {
    return documentOf(id, this.plans.all.get(id)!, this.runs.get(id))
  }

  /** What this node's own plans have cost a data set. */
  #chargedTo(data: string): Cost {
    const sum = { epsilon: 0, delta: 0 }
    for (const [id, { record }] of this.runs) {
      const isSpent = record.isCharged && (record.refund === undefined || record.refund.state === 'void')
      const price = record.data === data && isSpent ? priceOf(this.plans.all.get(id)!.settings) : null
      sum.epsilon += price?.epsilon ?? 0
      sum.delta += price?.delta ?? 0
    }
    return sum
  }

  async preview(joining: Joining, signal: AbortSignal) {
    const { id, plan, loaded, name } = await this.#check(joining, signal)
    const terms = termsOf(id, plan, this.data.show(joining.data), loaded.examples, name)
    return { plan: this.show(id), settings: plan.settings, terms }
  }

  async join(joining: Joining, signal: AbortSignal): Promise<PlanDocument> {
    const { id, loaded, name, job } = await this.#check(joining, signal)
    await makeRoomForConsent(this.#cell, (plan) => this.#isCurrent(plan))
    this.#requireOpen(id)
    const agreed = { data: joining.data, digest: loaded.digest, name, job, generation: generationIn(this.#cell.tree) }
    const progress = { isCharged: false, roster: null, round: 0, model: id, ending: null, result: null }
    const run = this.#open(id, { ...agreed, ...progress, secret: randomBytes(32) })
    try {
      await run.save()
      await run.charge()
    } catch (error) {
      // If the charge may have gone through, the run keeps its key and asks again.
      if (codeOf(error) === 'E_OUTCOME_UNKNOWN') this.#drive(id)
      else {
        await this.#node.store('learn').del(`run/${id}`)
        this.runs.delete(id)
      }
      throw codeOf(error) === 'E_PLAN_ENDED' ? (error as Error).cause : error
    }
    this.#trainer.keep(id, loaded)
    this.#drive(id)
    return this.show(id)
  }

  async leave(text: string): Promise<PlanDocument> {
    const id = this.plans.find(text, (one) => this.runs.get(one)?.record.ending === null)
    const run = this.runs.get(id)
    if (run === undefined)
      throw new CodedError('E_INVALID_INPUT', 'this node has not joined the plan', {
        hint: 'an offer expires by itself',
      })
    await run.leave()
    return this.show(id)
  }

  async post(plan: string, round: number, forCell: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    if (this.plans.all.get(plan)?.participants.includes(forCell) !== true)
      throw new CodedError('E_PLAN_UNKNOWN', 'this node knows no such plan that includes the requesting cell')
    const held = new AbortController()
    const timer = setTimeout(() => held.abort(), HOLD_MS)
    try {
      return await this.runs.get(plan)?.post(round, anySignal([signal, held.signal]))
    } finally {
      clearTimeout(timer)
    }
  }

  /** Whether a plan can still be joined, or this node still needs its consent. */
  #isCurrent(id: string): boolean {
    const record = this.runs.get(id)?.record
    if (record?.ending === null || record?.refund?.state === 'due') return true
    return (this.plans.all.get(id)?.expiresMs ?? 0) >= this.#node.clock.earliest()
  }

  #requireOpen(id: string): void {
    if (this.runs.has(id) || consents.get(this.#cell.tree, id) !== undefined)
      throw new CodedError('E_PLAN_JOINED', 'this cell has already joined the plan', {
        hint: `see ${kairos('learn status')}`,
      })
    if ((this.plans.all.get(id)?.expiresMs ?? 0) < this.#node.clock.latest())
      throw new CodedError('E_PLAN_ENDED', 'the deadline for joining the plan has passed')
  }

  async #check(joining: Joining, signal: AbortSignal) {
    const id = this.plans.find(joining.plan, (one) => !this.runs.has(one))
    const plan = this.plans.all.get(id)!
    await this.#cell.read()
    this.#requireOpen(id)
    this.data.requireBudget(joining.data, priceOf(plan.settings))
    const name = joining.name ?? plan.settings.name
    // This also refuses the name of other content, under which the result could never be stored.
    const replaced = await (await this.#node.load(models)).replacedBy(name)
    // The proposer chose the plan's name, and must not be able to replace a model of this cell with it.
    if (joining.name === undefined && replaced !== undefined)
      throw new CodedError('E_INVALID_INPUT', `the cell already has a model called ${name}`, {
        hint: `choose another with --name, or give --name ${name} to make the result its next version`,
      })
    const job = joining.job === undefined ? null : Buffer.from(joining.job, 'base64')
    return { id, plan, name, job, loaded: await this.#trainer.check(plan, joining.data, job, signal) }
  }

  #drive(id: string): void {
    void this.runs
      .get(id)!
      .start()
      .then(() => this.#trainer.forget(id))
  }

  #open(id: string, stored: RunRecord): Run {
    const [node, plan] = [this.#node, this.plans.all.get(id)!]
    let hasRead = false
    const run = new Run(id, plan, stored, {
      store: node.store('learn'),
      privateKey: node.privateKey,
      cell: node.membership.self.cell,
      now: () => node.clock.now(),
      charge: (record) => this.#charge(id, record),
      refund: (record) => this.#refund(id, record),
      checkGeneration: async ({ generation }) => {
        if (!hasRead) await this.#cell.read()
        hasRead = true
        if (generation !== generationIn(this.#cell.tree))
          throw new CodedError('E_PLAN_ENDED', 'this cell was restored or recovered')
      },
      fetch: (from, signal) => this.#fetch(id, from, signal),
      vector: (record, weights, signal) => this.#trainer.vector(id, plan, record, weights, signal),
      publish: (record, weights, signal) => publish(node, { id, plan, record, weights }, signal),
      onRound: this.#onRound,
    })
    this.runs.set(id, run)
    return run
  }

  async #charge(id: string, { data, secret, generation }: RunRecord): Promise<void> {
    const [key, price] = [Buffer.from(publicKeyOf(secret!)).toString('hex'), priceOf(this.plans.all.get(id)!.settings)]
    try {
      await execute(this.#cell, planJoin, { plan: id, data, key, price, generation })
    } catch (cause) {
      throw REFUSALS.has(codeOf(cause)) ? new CodedError('E_PLAN_ENDED', messageOf(cause), { cause }) : cause
    }
  }

  async #refund(id: string, { refund, generation }: RunRecord): Promise<boolean> {
    const [key, price] = [refund!.key.toHex(), priceOf(this.plans.all.get(id)!.settings)]
    try {
      await execute(this.#cell, planRefund, { plan: id, key, price, generation })
      return true
    } catch (error) {
      if (codeOf(error) === 'E_BUDGET_FROZEN') return false
      throw error
    }
  }

  /** Any full node of a cell may be the one that joined, so all are asked for the key. */
  async #fetch(id: string, { cell, signer, round, length }: Parameters<Ports['fetch']>[0], signal: AbortSignal) {
    const ask = async (peer: PeerId) => {
      const bytes = await callNode(
        this.#node,
        peer,
        readPost,
        { plan: id, round },
        { signal, maxAnswerBytes: length + 1024 },
      )
      if (bytes === null)
        throw new CodedError('E_TIMEOUT', 'the participant has not posted its message for this round yet')
      return { signer: peer.publicKey!.raw, bytes }
    }
    const peers = signer === undefined ? this.#peers.nodesOf(cell) : [peerOf(signer)]
    return Promise.any(peers.map(ask)).catch(({ errors }: AggregateError) => {
      for (const code of ['E_PLAN_ENDED', 'E_MEMBER_OUTDATED'])
        for (const error of errors) if (codeOf(error) === code) throw error
      return undefined
    })
  }
}
