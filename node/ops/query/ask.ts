import type { PeerId } from '@libp2p/interface'
import { query, queryEach, type QueryRequest } from '../../../protocols/query/index.ts'
import { parseCid } from '../../../protocols/shared/content-path.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { errorDocument } from '../../base/host/errors.ts'
import type { Operations, Parts } from '../../base/host/node-context.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import { MAX_LISTED_PEERS, peerIdOf, requireKnownCell, type Introduction } from '../../mesh/network/index.ts'
import { Choice } from './choice.ts'
import type { QueryFilter, QueryParams, QueryRow, QueryTarget, QueryTopic } from './routes.ts'
import { selectAt, selectRows } from './select.ts'
import { membersThrough, visit, walk } from './walk.ts'

interface Question extends QueryFilter {
  what: QueryTopic
  target: QueryTarget
  params: QueryParams
  signal: AbortSignal
}

type Node = Pick<Parts, 'network' | 'membership' | 'pool' | 'cellState' | 'content'>
type Asked = Pick<Introduction, 'peerId' | 'name' | 'cell'>

/** Rows of this node, of one peer, or of all that are chosen; a peer that does not answer is a row with its error. */
export async function* askMesh(operations: Operations, node: Node, question: Question): AsyncGenerator<QueryRow> {
  const { network, membership } = node
  const { what, target, signal, labels } = question
  const own = () => ownRows(operations, node, question)
  if ('local' in target) return yield* own()
  const { cell, page, peers, roles } = 'all' in target ? target : {}
  const choice = new Choice(node, { peers, roles, labels })
  const askPeers = (members: readonly Asked[]) => peerRows(node, question, choice, members)
  const known = await network.peers(cell === undefined ? {} : { cell })
  if ('peer' in target) {
    // A full node that has been absent since this node started is known only from the agreed state.
    const member = known.find(({ peerId, name }) => [peerId, name].includes(target.peer))
    return yield* askPeers([{ peerId: target.peer, name: '', ...member, cell: member?.cell ?? '' }])
  }
  requireKnownCell(known, membership.self.cell, cell)
  const inLargeMesh = declaredTable('queries')[what]?.inLargeMesh
  const self = { ...membership.self, addresses: [] }
  const others = known
    .filter(({ connected }) => connected || !network.isLarge || inLargeMesh !== 'connected')
    .map((row) => ({ ...row, role: row.role ?? '', cell: row.cell ?? '' }))
  const members = cell === undefined || cell === self.cell ? [self, ...others] : others
  // One large cell does not make the mesh large for the others, but only its full nodes know its sites.
  const hasUnknownSites = network.isLarge || node.pool.summaries.fresh().some(({ names }) => names.length === 0)
  const isWhole = hasUnknownSites && inLargeMesh === undefined
  async function* ask(some: readonly Introduction[]): AsyncGenerator<QueryRow> {
    const remote = some.filter(({ peerId }) => peerId !== self.peerId)
    if (remote.length < some.length) yield* own()
    yield* isWalk && hasUnknownSites ? visit(network.libp2p, remote, askPeers) : askPeers(remote)
    if (isWalk) signal.throwIfAborted()
  }
  const isWalk = isWhole || page !== undefined || (!network.isLarge && others.length > MAX_LISTED_PEERS)
  const membersOf = isWhole && !choice.isOfFullNodes ? membersThrough(network.libp2p, signal) : undefined
  const chosen = members.filter((member) => choice.includes(member))
  if (membersOf === undefined) choice.requireMatches()
  if (!isWalk) return yield* ask(chosen)
  let isComplete = page?.after === undefined
  const isChosen = (member: Introduction): boolean => choice.includes(member)
  for await (const row of walk({ self, known: members, membersOf, isChosen, ask }, page ?? {})) {
    isComplete &&= row.next === undefined
    yield row
  }
  if (isComplete) choice.requireMatches()
}

function isFiltered({ where = [], labels = [], allRows = false }: QueryFilter): boolean {
  return allRows || where.length + labels.length > 0
}

function peerRows(node: Node, question: Question, choice: Choice, members: readonly Asked[]): AsyncIterable<QueryRow> {
  const { what, params, signal, labels = [] } = question
  const asked = members.map((member) => ({ ...member, peer: peerIdOf(member.peerId) }))
  return queryEach(asked, (member) => {
    const source = (request: QueryRequest) => answerOf(node, member.peer, request, signal)
    const selection = { ...question, labels: choice.knowsLabelsOf(member) ? [] : labels }
    return isFiltered(selection) ? selectAt(source, member.name, selection) : source({ what, params })
  })
}

async function* answerOf({ network, content }: Node, peer: PeerId, request: QueryRequest, signal: AbortSignal) {
  try {
    yield* query(network.libp2p, peer, request, { signal })
  } catch (error) {
    if (request.what !== 'block' || codeOf(error) !== 'E_QUERY_UNKNOWN') throw error
    // A node of an earlier release shows that it holds a block only by sending it.
    const cid = String(request.params['cid'])
    if (await content.isSentBy(peer.toString(), parseCid(cid), signal)) yield { cid }
  }
}

async function* ownRows(operations: Operations, { membership }: Node, question: Question): AsyncGenerator<QueryRow> {
  const { target, signal } = question
  const self = { peerId: membership.self.peerId, name: membership.self.name }
  const source = ({ what, params }: QueryRequest) => operations.answersOf(what, params, { signal })
  try {
    for await (const data of isFiltered(question) ? selectRows(source, self.name, question) : source(question))
      yield { ...self, data }
  } catch (error) {
    // A failure of this node must not hide the answers of the others, but they would all refuse a mistaken condition.
    if ('local' in target || signal.aborted || codeOf(error) === 'E_INVALID_INPUT') throw error
    yield { ...self, error: errorDocument(error) }
  }
}
