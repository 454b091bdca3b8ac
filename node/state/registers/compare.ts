import { MAX_ASKED, MAX_LISTED_IDS, TREE_DEPTH } from '../../../protocols/registers/index.ts'
import type { ReplicaAnswer, ReplicaRequest } from '../../../protocols/registers/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { decodeEntry, fromHex, toHex, type Entry } from './entry.ts'
import { DIGITS } from './hash-tree.ts'
import type { Space, Spaces } from './spaces.ts'

/** A node of the tree with no more ids than this is answered with its ids. */
const FEW_IDS = 128
/** Fetched entries are merged whenever this much has arrived. */
const BATCH_BYTES = 1_048_576

export type Ask = (request: ReplicaRequest) => AsyncIterable<ReplicaAnswer> | Iterable<ReplicaAnswer>
type Compared = Pick<Space, 'id' | 'replica'>

export function* answersTo(spaces: Pick<Spaces, 'all' | 'byId'>, request: ReplicaRequest): Iterable<ReplicaAnswer> {
  if (request.type === 'spaces') {
    for (const { name, writers, replica } of spaces.all())
      yield { type: 'space', definition: { name, writers }, digest: fromHex(replica.tree.digest('')) }
    return
  }
  const space = spaces.byId(toHex(request.space))
  if (space === undefined) return
  const { replica, archive } = space
  if (request.type === 'fetch') {
    for (const id of request.ids) {
      const entry = replica.entry(toHex(id))?.bytes ?? archive.read(toHex(id))
      if (entry !== undefined) yield { type: 'entry', entry }
    }
    return
  }
  const { tree } = replica
  for (const prefix of request.prefixes) {
    if (prefix.length === TREE_DEPTH || tree.count(prefix) <= FEW_IDS)
      yield { type: 'ids', ids: tree.ids(prefix).slice(0, MAX_LISTED_IDS).map(fromHex) }
    else yield { type: 'digests', digests: DIGITS.map((digit) => fromHex(tree.digest(prefix + digit))) }
  }
}

export async function allAnswers(ask: Ask, request: ReplicaRequest): Promise<ReplicaAnswer[]> {
  const answers = []
  for await (const answer of ask(request)) answers.push(answer)
  return answers
}

/** A replica answers no comparison for a space that it does not hold. */
export async function holds(spaceId: string, ask: Ask): Promise<boolean> {
  const answers = await allAnswers(ask, { type: 'compare', space: fromHex(spaceId), prefixes: ['000'] })
  return answers.length > 0
}

/**
 * Yields the entries that a peer holds and this replica lacks, in batches of bounded size.
 *
 * @throws {CodedError} E_FRAME_*, or what `ask` throws
 */
export async function* missingEntries(space: Compared, ask: Ask): AsyncIterable<Entry[]> {
  const { replica } = space
  const prefixes = ['']
  while (prefixes.length > 0) {
    const asked = prefixes.splice(0, MAX_ASKED)
    const ids: string[] = []
    for await (const answer of ask({ type: 'compare', space: fromHex(space.id), prefixes: [...asked] })) {
      const prefix = asked.shift()
      if (prefix !== undefined && answer.type === 'ids') {
        // The rest of an unusually long list is fetched by the next comparison.
        const lacking = answer.ids.map(toHex).filter((id) => !replica.tree.has(id))
        ids.push(...lacking.slice(0, MAX_ASKED))
      } else if (prefix !== undefined && answer.type === 'digests' && prefix.length < TREE_DEPTH) {
        for (const [at, digest] of answer.digests.map(toHex).entries())
          if (digest !== '' && digest !== replica.tree.digest(prefix + DIGITS[at])) prefixes.push(prefix + DIGITS[at])
      } else throw unexpected()
    }
    while (ids.length > 0) yield* fetched(space, ids.splice(0, MAX_ASKED), ask)
  }
}

async function* fetched({ id, replica }: Compared, ids: readonly string[], ask: Ask): AsyncIterable<Entry[]> {
  // Another peer may have sent some of them meanwhile.
  const wanted = new Set(ids.filter((one) => !replica.tree.has(one)))
  if (wanted.size === 0) return
  let batch: Entry[] = []
  let bytes = 0
  for await (const answer of ask({ type: 'fetch', space: fromHex(id), ids: [...wanted].map(fromHex) })) {
    const entry = answer.type === 'entry' ? decodeEntry(answer.entry) : undefined
    if (entry?.space !== id || !wanted.delete(entry.id)) throw unexpected()
    batch.push(entry)
    bytes += entry.bytes.length
    if (bytes < BATCH_BYTES) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

function unexpected(): CodedError {
  return new CodedError('E_FRAME_MALFORMED', 'the peer’s answer does not fit the request')
}
