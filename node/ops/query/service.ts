import { createQueryHandler, type QueryRequest } from '../../../protocols/query/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { isCid, isNamed } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { mayRead, PRIVATE } from '../../base/host/audience.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { NOBODY, requireRight } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { mayAsk, type QueryDeclaration } from '../../base/host/query-topic.ts'
import type { Asker, Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand } from '../../base/http/rights.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { serve } from '../../base/http/serve.ts'
import { BRIEF, createAnswers } from './answers.ts'
import { parseConditions, parseLabels } from './conditions.ts'
import { fieldsOf } from './fields.ts'
import { present } from './present.ts'
import type * as routes from './routes.ts'
import type { QueryRow, QueryTarget } from './routes.ts'
import { answerSelection, SELECT, selectionIn } from './select.ts'
import { declaredTable } from '../../base/host/catalog.ts'

type Params = ParamsOf<typeof routes.queryMesh>

/** The other topics list what a token's prefixes and its cell's policy may hide, which the asked nodes cannot know. */
const TOPICS_OF_TOKENS = ['status', 'peers', 'host', 'doctor', 'block']

/** Sends the queries of local callers to other members, and answers those members' queries. */
export function create(node: NodeContext): RunningFeature {
  const declared = declaredTable('queries')
  const protocol = createQueryHandler({
    libp2p: node.network.libp2p,
    topics: [...Object.keys(declared), SELECT],
    async *serve(what, params, signal, peer) {
      const selection = what === SELECT ? selectionIn(params) : undefined
      const { self } = node.membership
      const [topic, member, limit] = [
        selection?.what ?? what,
        node.membership.member(peer),
        node.membership.limitOf(peer),
      ]
      if (!mayAsk(self, member, declared[topic]!)) throw refuseOutsider(topic, declared[topic]!)
      requireRight(limit, declared[topic]!.need ?? NOBODY)
      const asker = { peer, signal, isOutsider: limit !== undefined || !mayRead(self, member, PRIVATE) }
      const source = (asked: QueryRequest) => node.operations.answersOf(asked.what, asked.params, asker)
      // Whether a node answers shows its labels, even for a topic that needs no right.
      if (selection?.labels?.length) requireRight(limit, ['status.read'])
      yield* selection === undefined ? source({ what, params }) : answerSelection(node, source, selection)
    },
    log: node.log.forComponent('kairos:query'),
  })
  return {
    start: () => protocol.start(),
    stop: () => protocol.stop(),
    answers: createAnswers(node),
    serveRoutes: ({ listQueryTopics, queryMesh }: typeof routes) => [
      serve(queryMesh, ({ params, caller, asker }) => {
        const extra = caller.may === undefined ? {} : paramsOfToken(caller, params)
        // A mistake is refused here, instead of by every node.
        parseConditions(params.what, params.where ?? [])
        parseLabels(params.label ?? [])
        return present(params.what, params, () => ask(node, params, extra, asker), node.clock.now)
      }),
      serve(listQueryTopics, () => ({
        topics: Object.entries(declared).map(([name, { params = [] }]) => ({
          name,
          params: [...params],
          fields: fieldsOf(name).map((field) => field.name),
        })),
      })),
    ],
  }
}

function refuseOutsider(topic: string, { openTo }: QueryDeclaration): CodedError {
  const whom = openTo === undefined ? 'the full and light nodes of its own cell' : `the roles ${openTo.join(', ')}`
  return new CodedError('E_FORBIDDEN', `the node answers ${topic} only to ${whom}`, {
    hint: 'a cell’s data stays in the cell unless its owner shares it',
  })
}

/** A token learns as much as another operator does. @throws {CodedError} E_FORBIDDEN */
function paramsOfToken(caller: Caller, { what, cid = '' }: Params): object {
  if (!TOPICS_OF_TOKENS.includes(what))
    throw new CodedError('E_FORBIDDEN', `only the owner of the node may query ${what}`, {
      hint: `a token may query ${TOPICS_OF_TOKENS.join(', ')}`,
    })
  if (what === 'block') demand(caller, 'content.read', ALL_RESOURCES)
  if (isNamed(cid)) demand(caller, 'name.read', ALL_RESOURCES)
  return { [BRIEF]: 1 }
}

async function* ask(
  { operations, content }: NodeContext,
  given: Params,
  extra: object,
  asker: Asker,
): AsyncGenerator<QueryRow> {
  const { what, where, label, allRows, history, after, from, limit } = given
  let { cid } = given
  if (what === 'block') {
    if (cid === undefined)
      throw new CodedError('E_PARAMETER', 'the topic block needs a CID', { hint: kairos('query block CID[/path]', '') })
    if (!isCid(cid)) cid = (await content.resolve(cid, asker)).toString()
  }
  const entries = Object.entries({ history, cid, after, from, limit, ...extra }).filter(
    ([, value]) => value !== undefined,
  )
  const isRanked = given.top !== undefined && (limit ?? after) === undefined
  const filter = {
    where,
    labels: label,
    allRows: allRows ?? (isRanked && declaredTable('queries')[what]?.cursor !== undefined),
    ofRoster: true,
  }
  yield* operations.query(
    what,
    targetOf(given),
    asker.signal,
    Object.fromEntries(entries) as Record<string, string>,
    filter,
  )
}

function targetOf({ what, peer, peers, role, label, all, cell, nodes, afterNode: after }: Params): QueryTarget {
  const page = (nodes ?? after) === undefined ? undefined : { nodes, after }
  const hasChoice = (peers ?? role ?? label) !== undefined || /[*?]/.test(peer ?? '')
  const isToAll = peer === undefined && (page !== undefined || what === 'block')
  if (!hasChoice && !isToAll && !all && cell === undefined) return peer === undefined ? { local: true } : { peer }
  const named = hasChoice && peer !== undefined ? [peer, ...(peers ?? [])] : peers
  return {
    all: true,
    ...(cell && { cell }),
    ...(page && { page }),
    ...(named && { peers: named }),
    ...(role && { roles: role }),
  }
}
