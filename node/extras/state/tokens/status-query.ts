// How a light node asks a full node of its cell about a token (protocols/query/spec.md, `tokens`).
import { hash } from 'node:crypto'
import { z } from 'zod'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAnswer } from '../../../base/host/query-topic.ts'
import { askCell, isOfCell, type AskRules } from '../../../mesh/membership/index.ts'
import type { Grant } from './blocks.ts'
import { policyParts, records } from './commands.ts'
import { withGates } from './gated.ts'
import { policyOf, type Policy } from './policy.ts'
import { recordName, tokenStatusOf, type TokenStatus } from './token-status.ts'

const ASK_MS = 3000
const MAX_ASKED = 4
/** A full node answers eight queries of one peer at a time. */
const MAX_AT_ONCE = 4
const MAX_WAITING = 1024

const question = z.object({ subject: z.string(), id: z.string(), key: z.string(), policy: z.string() })
const head = z.object({
  standing: z.enum(['valid', 'revoked', 'stolen', 'void', 'unknown', 'replaced']),
  renewUntil: z.number().nullable(),
  policy: z.string(),
})
const part = z.object({ part: z.string() })
const MAX_ROWS = 17
const ASKING: AskRules = {
  maxAsked: MAX_ASKED,
  failure(_cell, failures) {
    if (failures.length === 0) return unchecked('it knows no full node of its cell')
    const { name, error } = failures.at(-1)!
    return unchecked(`${name}: ${messageOf(error)}`)
  },
}

export interface Verdict {
  standing: TokenStatus
  renewUntil: number | null
  policy: Policy | undefined
  /** When the question was sent, by `performance.now`. */
  askedAt: number
}

export function answerTokenStatus({ membership, cellState }: NodeContext): QueryAnswer {
  return async function* (params, { peer }) {
    const asked = question.safeParse(params).data
    if (asked === undefined || peer === undefined || !isOfCell(membership, peer, ['light'])) return
    await cellState!.read()
    const { tree } = cellState!
    const standing = tokenStatusOf(tree, asked)
    const parts = standing === 'valid' ? [...policyParts.entries(tree)].map(([, bytes]) => Buffer.from(bytes)) : []
    const policy = parts.length === 0 ? '' : hash('sha256', Buffer.concat(parts))
    yield { standing, policy, renewUntil: records.get(tree, recordName(asked))?.renewUntil ?? null }
    if (policy !== asked.policy) for (const bytes of parts) yield { part: bytes.toString('base64') }
  }
}

export class TokenStatusAsker {
  readonly #node: NodeContext
  readonly #slots = new Semaphore(MAX_AT_ONCE)
  /** Callers share a question only until it is sent, so each gets an answer that is newer than its call. */
  readonly #unsent = new Map<string, Promise<Verdict>>()
  #known: { hash: string; policy: Policy | undefined } = { hash: '', policy: undefined }

  constructor(node: NodeContext) {
    this.#node = node
  }

  /** @throws {CodedError} E_NO_QUORUM, E_CELL_BUSY */
  async ask(grant: Grant): Promise<Verdict> {
    const name = `${recordName(grant)} ${grant.key}`
    if (!this.#unsent.has(name)) {
      if (this.#unsent.size >= MAX_WAITING) throw new CodedError('E_CELL_BUSY', 'too many tokens wait for their check')
      const queuedAt = performance.now()
      const send = (): Promise<Verdict> => {
        this.#unsent.delete(name)
        if (performance.now() - queuedAt > MAX_ASKED * ASK_MS) throw unchecked('the cell answers too slowly')
        return askCell(this.#node, ASKING, this.#node.membership.self, (peer) => this.#askOne(`${peer}`, grant))
      }
      this.#unsent.set(name, this.#slots.run(send))
    }
    return this.#unsent.get(name)!
  }

  async #askOne(peer: string, { subject, id, key }: Grant): Promise<Verdict> {
    const [known, askedAt, signal] = [this.#known, performance.now(), AbortSignal.timeout(ASK_MS)]
    const params: Record<string, string> = { subject, id, key, policy: known.hash }
    const rows: unknown[] = []
    for await (const { data, error } of this.#node.operations.query('tokens', { peer }, signal, params)) {
      if (error !== undefined) throw new CodedError(error.code, error.message)
      if (rows.push(data) > MAX_ROWS) throw new Error('the answer is too long')
    }
    signal.throwIfAborted()
    if (rows.length === 0) throw new Error('it does not know this node as a light node of its cell')
    const { policy: policyHash, ...verdict } = head.parse(rows[0])
    if (policyHash === '') return { ...verdict, askedAt, policy: undefined }
    if (policyHash === known.hash) return { ...verdict, askedAt, policy: known.policy }
    const parts = rows.slice(1).map((row) => Buffer.from(part.parse(row).part, 'base64'))
    if (hash('sha256', Buffer.concat(parts)) !== policyHash) throw new Error('the policy is incomplete')
    this.#known = { hash: policyHash, policy: withGates(this.#node, policyOf(parts)) }
    return { ...verdict, askedAt, policy: this.#known.policy }
  }
}

export function unchecked(reason: string): CodedError {
  return new CodedError('E_NO_QUORUM', `this light node cannot check the token (${reason})`, {
    hint: 'try again when it reaches a quorum of its cell, or use this node’s own api.token',
  })
}
