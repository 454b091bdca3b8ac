import { execute, requestOf } from '../../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { rootOf } from '../../../base/http/uploads.ts'
import { tokens, type Tokens } from '../../state/tokens/index.ts'
import type { JobStore, Entry } from './job-store.ts'
import { jobReport, jobSubmitBy, jobSubmitRandom, submitters, type Submission, type Submitter } from './commands.ts'

const CANCEL_BATCH = 64

/** Knows who submitted each job, and cancels the jobs of tokens that have been revoked. */
export class Submitters {
  readonly #node: NodeContext
  readonly #jobStore: JobStore
  /** The records that a node kept on its own disk before the cell recorded submitters. No new ones are made. */
  readonly #local = new Map<string, Submitter[]>()
  #tokens: Tokens | undefined
  #isBusy = false
  #hasRead = false

  constructor(node: NodeContext, jobStore: JobStore) {
    this.#node = node
    this.#jobStore = jobStore
  }

  async start(): Promise<void> {
    for await (const [id, list] of this.#store().entries())
      this.#local.set(Buffer.from(id).toString(), JSON.parse(Buffer.from(list).toString()))
  }

  /** Oldest first. An old job may have none. */
  of(id: string): Submitter[] {
    return [...(this.#local.get(id) ?? []), ...(submitters.get(this.#node.cellState!.tree, id) ?? [])]
  }

  /** @returns whether the job had a result already */
  async submit(submission: Submission, caller: Caller, isRandom = false): Promise<boolean> {
    const { name, tokenName: token, tokenSigner: signer } = caller
    const by = { name, ...(token !== undefined && { token }), ...(signer !== undefined && { signer }) }
    if (token !== undefined) await this.#loadTokens()
    return execute(this.#node.cellState!, isRandom ? jobSubmitRandom : jobSubmitBy, { ...submission, by })
  }

  #isOwn({ name, tokenName }: Caller, id: string): boolean {
    return this.of(id).some((one) => one.name === name && one.token === tokenName)
  }

  /** A token that may run jobs may read those that it submitted, and what they produced, unless the policy forbids it. */
  owns(caller: Caller, action: string, resource?: string): boolean {
    if ((action !== 'job.read' && action !== 'content.read') || caller.refusal?.('job.run') !== undefined) return false
    const isOwn =
      resource === undefined ||
      (action === 'job.read' ? this.#isOwn(caller, resource) : this.#hasProduced(caller, rootOf(resource)))
    if (!isOwn || caller.subject === undefined) return false
    const holder = { name: caller.name, subject: caller.subject, rights: [{ action, prefix: '' }] }
    return this.#node.use(tokens).callerOf(holder).refusal!(action, resource) === undefined
  }

  /** A job goes on while anybody who waits for it may still do so. A failed proposal is made again at the next call. */
  async cancelWithdrawn(): Promise<void> {
    if (this.#isBusy) return
    this.#isBusy = true
    try {
      const cell = this.#node.cellState!
      const hasTokens = ({ id }: Entry): boolean => this.#tokensOf(id).length > 0
      if (this.#tokens === undefined && this.#jobStore.open().some(hasTokens)) await this.#loadTokens()
      const jobs = this.#jobStore.open().filter(({ id }) => cell.isLeader || this.#local.has(id))
      const requests = jobs.flatMap((job) => {
        const message = this.withdrawalOf(job)
        if (message === undefined) return []
        const end = { state: 'cancelled', cause: 'token', message } as const
        return [requestOf(jobReport, { job: job.id, turn: job.turn, how: 'final', end })]
      })
      await Promise.allSettled(requests.slice(0, CANCEL_BATCH).map((request) => cell.submit(request)))
    } finally {
      this.#isBusy = false
    }
  }

  /** Says why nobody who submitted this run of the job has a right to it any more. */
  withdrawalOf({ id }: Entry): string | undefined {
    const waiting = this.of(id).filter(({ isWaiting }) => isWaiting)
    const reasons = waiting.map(({ token, signer }) => token && this.#tokens?.withdrawalOf(token, signer))
    if (reasons.length === 0 || reasons.includes(undefined)) return undefined
    return `it was submitted with ${waiting.at(-1)!.token}, and ${reasons.at(-1)}`
  }

  /** Keeps this node's own records up to date with the jobs that have ended or been forgotten. */
  async tidy(): Promise<void> {
    // After a start the state may be older than the records, and a job that it lacks may still be running.
    if (this.#local.size > 0 && !this.#hasRead) {
      this.#hasRead = (await this.#node.cellState!.read().catch(() => false)) !== false
      if (!this.#hasRead) return
    }
    for (const [id, list] of this.#local) {
      const job = this.#jobStore.get(id)
      if (job === undefined && this.#local.delete(id)) await this.#store().del(id)
      else if (job?.end !== undefined && list.some(({ isWaiting }) => isWaiting))
        await this.#record(
          id,
          list.map((one) => ({ ...one, isWaiting: false })),
        )
    }
  }

  #record(id: string, list: Submitter[]): Promise<void> {
    this.#local.set(id, list)
    return this.#store().put(id, Buffer.from(JSON.stringify(list)))
  }

  /** A job's id stands for the result that it will have. */
  #hasProduced(caller: Caller, root: string | undefined): boolean {
    const hasRoot = ({ id, end }: Entry): boolean => [id, end?.result, end?.log, end?.votes].includes(root)
    return root !== undefined && this.#jobStore.all().some((job) => hasRoot(job) && this.#isOwn(caller, job.id))
  }

  #tokensOf(id: string): string[] {
    return this.of(id).flatMap(({ token }) => token ?? [])
  }

  async #loadTokens(): Promise<void> {
    const loaded = await this.#node.load(tokens)
    // A token that has expired must stay on record, or its jobs would take it for revoked.
    if (this.#tokens === undefined) loaded.retain(() => this.#jobStore.open().flatMap(({ id }) => this.#tokensOf(id)))
    this.#tokens = loaded
  }

  #store(): ReturnType<NodeContext['store']> {
    return this.#node.store('job-submitters')
  }
}
