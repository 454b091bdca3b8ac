import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sign } from '../../../../protocols/shared/signature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAnswer } from '../../../base/host/query-topic.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { isOfCell } from '../../../mesh/membership/index.ts'
import { requireTrustedTime } from '../../../mesh/time/index.ts'
import { alertsOf, ownAlerts } from './alerts.ts'
import { reportOwnCell, type CellReport } from './cell-report.ts'
import { nodeSource } from './node-source.ts'
import {
  MAX_MESSAGE_CHARS,
  MAX_MISSING,
  NONCE_BYTES,
  STATEMENT_DOMAIN,
  statementCodec,
  type SignedStatement,
} from './statement.ts'

/** Peers get the same report again for this many times as long as it took, so they cannot keep the node busy. */
const REST_FACTOR = 4

type Timed = CellReport & { time: number }

/** Makes and signs the statements of this node's cell. */
export class Signer {
  readonly #node: NodeContext
  readonly #stopped: AbortSignal
  #shared: { report: Promise<Timed>; until: number } | undefined

  constructor(node: NodeContext, stopped: AbortSignal) {
    this.#node = node
    this.#stopped = stopped
  }

  async sign(nonce: Uint8Array, signal: AbortSignal): Promise<SignedStatement> {
    return this.#signed(await this.#report(signal), nonce)
  }

  readonly answer: QueryAnswer = (params, asker) => this.#answer(params, asker)

  async *#answer(...[{ nonce = '00'.repeat(NONCE_BYTES), part }, { peer }]: Parameters<QueryAnswer>) {
    const { membership, cellState } = this.#node
    if (cellState === undefined) return
    if (part === 'alerts') {
      if (peer === undefined || isOfCell(membership, peer, ['full'])) yield await ownAlerts(this.#node)
      return
    }
    if (typeof nonce !== 'string' || !/^[0-9a-f]{32}$/.test(nonce))
      throw new CodedError('E_PARAMETER', 'nonce: give 32 hex digits')
    const report = await this.#sharedReport()
    const { body, signature } = await this.#signed(report, Buffer.from(nonce, 'hex'))
    yield {
      cell: report.cell,
      isStable: report.missing.length === 0,
      body: body.toBase64(),
      signature: signature.toBase64(),
    }
  }

  #sharedReport(): Promise<Timed> {
    const begun = performance.now()
    if (this.#shared !== undefined && begun < this.#shared.until) return this.#shared.report
    const shared = { report: this.#report(this.#stopped), until: Infinity }
    const rest = (): void => void (shared.until = performance.now() + REST_FACTOR * (performance.now() - begun))
    shared.report.then(rest, rest)
    this.#shared = shared
    return shared.report
  }

  async #report(signal: AbortSignal): Promise<Timed> {
    const node = this.#node
    requireTrustedTime(node.clock)
    const report = await reportOwnCell(nodeSource(node, ownWork(signal)), (member) => alertsOf(node, member, signal))
    return { ...report, time: node.clock.now() }
  }

  async #signed(report: Timed, nonce: Uint8Array): Promise<SignedStatement> {
    const { membership, privateKey } = this.#node
    const missing = report.missing
      .slice(0, MAX_MISSING)
      .map(({ check, message }) => ({ check, message: message.slice(0, MAX_MESSAGE_CHARS) }))
    const body = statementCodec.encode({
      ...report,
      time: Math.floor(report.time),
      missing,
      mesh: membership.meshId,
      nonce,
    })
    return { key: privateKey.publicKey.raw, body, signature: await sign(privateKey, STATEMENT_DOMAIN, body) }
  }
}
