import { hash } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { ParamsOf } from '../../../../base/http/route.ts'
import { callNode } from '../../../../mesh/calls/index.ts'
import { fullNodesOf } from '../../../../mesh/membership/index.ts'
import { sharedContent } from '../../../../files/shared-content/index.ts'
import { engineIn, HOST_RUNTIME } from '../../sandbox/index.ts'
import type { End, Terms } from '../commands.ts'
import { commitToResult, revealResult } from '../peer-routes.ts'
import { probe } from '../peers.ts'
import { exitCodeOf, resultCid, storeFile, storeResult, type Exited } from '../results.ts'
import { idOf, specCodec, type Spec } from '../spec.ts'
import { tally } from './tally.ts'
import { faultOfVote, signVote, type Vote } from './votes.ts'

interface Commitment {
  cell: string
  node: string
  hash: Uint8Array
}

type CommitRequest = ParamsOf<typeof commitToResult>
type SignedVote = Vote & { node: string; signature: string }

const runtimeRow = z.object({ runtime: z.string().regex(/^[\w ,.]{1,64}$/) })

/** A node of 0.9.0 refuses the parameter that names our engine, and so abstains. */
const whyAbsent = (error: unknown): string =>
  codeOf(error) === 'E_PARAMETER' ? 'it abstains, because its release runs scripts in another engine' : messageOf(error)

/** The cells of the other operators. */
export function otherCells({ chain, membership }: NodeContext): string[] {
  const cells = [...chain.state.operators, ...membership.members().filter(({ role }) => role === 'full')]
  return [...new Set(cells.map(({ cell }) => cell))].filter((cell) => cell !== membership.self.cell)
}

/** Has other operators run a job that this node has run, and compares the results. */
export class Checker {
  readonly #node: NodeContext
  readonly #rounds = new Semaphore(1)

  constructor(node: NodeContext) {
    this.#node = node
  }

  /** Checks run one after another, because a peer keeps only one round for each requester. */
  check(spec: Spec, terms: Terms, own: Exited, signal: AbortSignal): Promise<End> {
    const checked = this.#rounds.run(() => this.#round(specCodec.encode(spec), terms, own, signal))
    return unlessAborted(checked, signal)
  }

  async #round(spec: Uint8Array, terms: Terms, own: Exited, signal: AbortSignal): Promise<End> {
    const { content, membership, privateKey } = this.#node
    const job = idOf(spec)
    const absent: string[] = []
    const vote = { mesh: membership.meshId, job, cell: membership.self.cell, result: await resultCid(own, signal) }
    const engine = engineIn(own.runtime)
    const request = { spec, timeLimitSeconds: terms.timeLimitSeconds, ...(engine !== undefined && { engine }) }
    const commitments = await this.#commitments(request, terms, absent, signal)
    const revealed = await Promise.all(
      commitments.map((one) =>
        this.#reveal(job, one, signal).catch((error: unknown) => void absent.push(`${one.cell}: ${messageOf(error)}`)),
      ),
    )
    signal.throwIfAborted()
    await storeResult(content, own, signal)
    const signature = Buffer.from(await signVote(privateKey, vote)).toString('base64')
    const signed = [
      { ...vote, node: membership.self.peerId, signature },
      ...revealed.filter((one) => one !== undefined),
    ]
    const votes = await Promise.all(
      signed.map(async (one) => ({ ...one, runtime: await this.#runtimeOf(one.node, own, signal) })),
    )
    const end = tally(votes, terms.agree, absent)
    end.votes = await storeFile(content, Buffer.from(`${JSON.stringify(votes, null, 2)}\n`), signal)
    if (end.result === undefined) return end
    const exitCode = await exitCodeOf(content, end.result, signal)
    return exitCode === 0 ? { ...end, exitCode } : { ...end, state: 'failed', cause: 'exit' }
  }

  /** A vote has no room for its runtime, so the voter is asked. The signature does not cover the answer. */
  async #runtimeOf(node: string, { runtime }: Exited, signal: AbortSignal): Promise<string | undefined> {
    if (runtime !== HOST_RUNTIME || node === this.#node.membership.self.peerId) return runtime
    return runtimeRow.safeParse(await probe(this.#node, node, signal).catch(() => {})).data?.runtime
  }

  /** A cell that refuses is replaced by the next. The order differs from job to job, which spreads the work. */
  async #commitments(
    request: CommitRequest,
    terms: Terms,
    absent: string[],
    ended: AbortSignal,
  ): Promise<Commitment[]> {
    const { spec } = request
    const signal = anySignal([ended, AbortSignal.timeout(Math.ceil(2000 * terms.timeLimitSeconds) + 60_000)])
    const rank = (cell: string): string => hash('sha256', `${idOf(spec)} ${cell}`)
    const cells = otherCells(this.#node).sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
    const commitments: Commitment[] = []
    const [shared, asked] = [await this.#node.load(sharedContent), new AbortController()]
    const { program, stdin = program, inputs } = specCodec.decode(spec)
    const fillSeat = async (): Promise<unknown> => {
      for (let cell = cells.pop(); cell !== undefined; cell = cells.pop()) {
        let reason = 'none of its nodes is known'
        await shared.lend(cell, [program, stdin, ...Object.values(inputs)], asked.signal)
        for (const node of fullNodesOf(this.#node, cell).slice(0, 4).map(String)) {
          try {
            return commitments.push({ cell, node, hash: await this.#commit(node, cell, request, signal) })
          } catch (error) {
            reason = signal.aborted ? 'it did not finish in time' : whyAbsent(error)
          }
        }
        absent.push(`${cell}: ${reason}`)
      }
      return undefined
    }
    await Promise.all(Array.from({ length: terms.operators - 1 }, fillSeat)).finally(() => asked.abort())
    return commitments
  }

  async #commit(node: string, cell: string, request: CommitRequest, signal: AbortSignal): Promise<Uint8Array> {
    for (;;) {
      const answer = await callNode(this.#node, node, commitToResult, request, { signal })
      const member = this.#node.membership.member(node)
      if (member?.cell !== cell || member.role !== 'full') throw new Error('the peer is not a full node of that cell')
      if (answer.hash !== null) return answer.hash
      await delay(100, undefined, { signal })
    }
  }

  async #reveal(job: string, { cell, node, hash }: Commitment, signal: AbortSignal): Promise<SignedVote> {
    const answer = await callNode(this.#node, node, revealResult, { job }, { signal })
    const vote = { mesh: this.#node.membership.meshId, job, cell, result: answer.result }
    const fault = faultOfVote(vote, { ...answer, commitment: hash, publicKey: peerIdFromString(node).publicKey!.raw })
    if (fault !== undefined) throw new Error(fault)
    return { ...vote, node, signature: answer.signature.toBase64() }
  }
}
