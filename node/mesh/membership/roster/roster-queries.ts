// The query `roster`, by which a node without the state of a cell reads entries of its roster.
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { entryRecord, MAX_MEMBERS, newNames, peerIdSchema, rosterKey } from '../../../../consensus/cell-state/index.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { entryIn, MAX_PATH } from '../../../../consensus/light/state-entry.ts'
import { cidText } from '../../../../consensus/light/text.ts'
import { query } from '../../../../protocols/query/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAsker } from '../../../base/host/query-topic.ts'
import type { Answer, RosterNetwork } from './learned-entries.ts'
import { entryOf } from './short-entry.ts'

/** Two rounds of questions must fit into one handshake. */
const TIMEOUT_MS = 2_500
/** A block of a proof must fit into one row. A larger one leaves the entry unproven. */
const MAX_BLOCK_BYTES = 48_000
/** A question names a node, and the issuers of its chain. */
const MAX_ISSUERS = 4

const question = z
  .object({ peer: peerIdSchema, issuers: z.string().max(256), root: z.string(), renamed: z.string() })
  .partial()
const row = z.union([z.object({ peerId: peerIdSchema, entry: z.base64() }), z.object({ block: z.base64() })])
const listedRow = z.object({ peerId: peerIdSchema, status: z.string() })

/**
 * Yields the entries that are asked for, or those of the full nodes. With `root`, the path to the first one follows.
 * With `renamed`, it yields only the names that differ from the certificates.
 */
export async function* answerRoster(
  { cellState, membership, operations }: Pick<NodeContext, 'cellState' | 'membership' | 'operations'>,
  params: unknown,
  asker: QueryAsker,
): AsyncGenerator<unknown> {
  const { roster } = membership.verifier
  if (roster === undefined) return
  if (!roster.hasState) throw new CodedError('E_QUERY_BUSY', 'this node has not copied the state of its cell yet')
  const { peer, issuers = '', root: wanted, renamed } = question.safeParse(params).data ?? {}
  if (renamed !== undefined) return yield* newNames(cellState!.tree).map(([peerId, name]) => ({ peerId, name }))
  const peerIds = peer === undefined ? roster.fullNodes() : [peer, ...issuers.split(',').slice(0, MAX_ISSUERS)]
  for (const peerId of new Set(peerIds)) {
    const entry = peerIdSchema.safeParse(peerId).success ? roster.entry(peerId) : undefined
    if (entry === undefined) continue
    const { certificate: _, ...shown } = entry
    yield { peerId, ...shown, entry: entryRecord.encode(entry).toBase64() }
  }
  if (peer === undefined || wanted === undefined) return
  const path = await operations.cell.proveMember(peer, wanted, asker.isOutsider === true)
  if (path.every(({ length }) => length <= MAX_BLOCK_BYTES)) for (const block of path) yield { block: block.toBase64() }
}

export function rosterNetwork({
  network,
  chain,
}: Pick<NodeContext, 'network' | 'chain'>): Omit<RosterNetwork, 'connected'> {
  return {
    async listFullNodes(member) {
      const [found, signal] = [[] as string[], AbortSignal.timeout(TIMEOUT_MS)]
      const rows = query(network.libp2p, peerIdFromString(member), { what: 'roster', params: {} }, { signal })
      for await (const one of rows) {
        const { peerId, status } = listedRow.parse(one)
        if (status === 'active' && found.push(peerId) === MAX_MEMBERS) break
      }
      return found
    },
    async askRoster(member, cell, [peer, ...issuers], wantsProof) {
      const [asked, signal] = [peerIdFromString(member), AbortSignal.timeout(TIMEOUT_MS)]
      if (network.libp2p.getConnections(asked).length === 0) await network.connect(member, signal)
      const attested = wantsProof ? chain.state.operators.find((one) => one.cell === cell)?.attested?.root : undefined
      const params = { peer: peer!, issuers: issuers.join(), ...(attested && { root: cidText(attested) }) }
      return readAnswer(
        query(network.libp2p, asked, { what: 'roster', params }, { signal }),
        [peer!, ...issuers],
        attested,
      )
    },
  }
}

/**
 * @param attested - the root against which a path to the first node's entry is verified
 * @throws for rows that are malformed, and for a path that does not lead from that root
 */
export async function readAnswer(
  rows: AsyncIterable<unknown>,
  peerIds: readonly string[],
  attested: Uint8Array | undefined,
): Promise<Answer> {
  const [found, path] = [new Map<string, Uint8Array>(), [] as Uint8Array[]]
  let left = 1 + MAX_ISSUERS + MAX_PATH
  for await (const one of rows) {
    const parsed = row.parse(one)
    if ('block' in parsed) path.push(Uint8Array.fromBase64(parsed.block))
    else if (peerIds.includes(parsed.peerId)) found.set(parsed.peerId, Uint8Array.fromBase64(parsed.entry))
    if (--left === 0) break
  }
  const proved = attested && path.length > 0 ? entryIn(attested, rosterKey(peerIds[0]!), path) : undefined
  return {
    entries: new Map([...found].map(([peerId, bytes]) => [peerId, entryOf(entryRecord.decode(bytes))])),
    // The attested state may be older than the member's, and then proves nothing about the present.
    isProven: proved !== undefined && equalBytes(proved, found.get(peerIds[0]!) ?? new Uint8Array()),
  }
}
