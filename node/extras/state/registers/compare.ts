import type { Member } from '../../../../protocols/admission/index.ts'
import {
  MAX_ASKED,
  MAX_LISTED_IDS,
  MAX_SPACES,
  TREE_DEPTH,
  type SpaceDefinition,
} from '../../../../protocols/registers/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { ParamsOf, Route, RowOf } from '../../../base/http/route.ts'
import type { Handler } from '../../../base/http/serve.ts'
import type { MayRead } from './audience.ts'
import { decodeEntry, fromHex, toHex, type Entry } from './entry.ts'
import { DIGITS } from './hash-tree.ts'
import { compareSpace, fetchEntries, fetchRemovals, listSpaces } from './peer-routes.ts'
import { idOfGeneration, REMOVALS_ID, removedBy, spaceIdOf } from './removals.ts'
import type { Space, Spaces } from './spaces.ts'

/** A node of the tree with no more ids than this is answered with its ids. */
const FEW_IDS = 128
/** Fetched entries are merged whenever this much has arrived. */
const BATCH_BYTES = 1_048_576

export type Ask = <R extends Route>(route: R, params: ParamsOf<R>) => AsyncIterable<RowOf<R>>
type Compared = Pick<Space, 'id' | 'replica'>

/**
 * A replica gives no rows for a space that it does not hold, and none for one that the caller may not read. The space of
 * removals names all other spaces and has no writers, so only the own cell compares it.
 */
export function serveReplicas(
  spaces: Pick<Spaces, 'all' | 'byId' | 'current' | 'removals'>,
  mayRead: MayRead,
): Handler[] {
  const find = (id: Uint8Array, peer: Member): Space | undefined => {
    const space = spaces.byId(toHex(id))
    return space && mayRead(peer, space) ? space : undefined
  }
  return [
    servePeer(listSpaces, async function* (_, peer) {
      for (const { name, writers, replica } of spaces.all().filter((space) => mayRead(peer, space)))
        yield { definition: { name, writers }, digest: fromHex(replica.tree.digest('')) }
    }),
    servePeer(fetchEntries, async function* ({ params }, peer) {
      const space = find(params.space, peer)
      for (const id of params.ids.map(toHex)) {
        const entry = space?.replica.entry(id)?.bytes ?? space?.archive.read(id)
        if (entry !== undefined) yield entry
      }
    }),
    servePeer(fetchRemovals, async function* ({ params }, peer) {
      let left = MAX_ASKED
      for (const [first, from] of params.spaces) {
        const asked = idOfGeneration(toHex(first), from)
        let [removal] = spaces.removals.replica.visible(asked)
        if (removal === undefined) continue
        // A new reader needs the earlier removals to tell the present generation.
        const definition = removedBy(removal)
        if (![asked, spaces.current(definition).id].some((id) => mayRead(peer, { ...definition, id }))) continue
        for (let next = from + 1; removal !== undefined && left-- > 0; next++) {
          yield removal.bytes
          removal = spaces.removals.replica.visible(idOfGeneration(toHex(first), next))[0]
        }
      }
    }),
    servePeer(compareSpace, async function* ({ params }, peer) {
      const tree = find(params.space, peer)?.replica.tree
      if (tree === undefined) return
      for (const prefix of params.prefixes) {
        if (prefix.length === TREE_DEPTH || tree.count(prefix) <= FEW_IDS)
          yield { ids: tree.ids(prefix).slice(0, MAX_LISTED_IDS).map(fromHex) }
        else yield { digests: DIGITS.map((digit) => fromHex(tree.digest(prefix + digit))) }
      }
    }),
  ]
}

export async function spacesOf(ask: Ask): Promise<RowOf<typeof listSpaces>[]> {
  const rows = []
  for await (const row of ask(listSpaces, {})) if (rows.push(row) > MAX_SPACES) throw unexpected()
  return rows
}

/** Yields the removals of these spaces that a peer of another cell holds and this node lacks. */
export async function* missingRemovals(
  spaces: Pick<Spaces, 'current' | 'removals'>,
  definitions: readonly SpaceDefinition[],
  ask: Ask,
): AsyncIterable<Entry[]> {
  const wanted = [...new Map(definitions.map((one) => [spaceIdOf(one), spaces.current(one).generation]))]
  while (wanted.length > 0) {
    const asked = wanted.splice(0, MAX_ASKED).map(([first, from]): [Uint8Array, number] => [fromHex(first), from])
    const entries: Entry[] = []
    for await (const row of ask(fetchRemovals, { spaces: asked }))
      if (entries.push(decodeEntry(row)) > MAX_ASKED || entries.at(-1)!.space !== REMOVALS_ID) throw unexpected()
    yield entries.filter(({ id }) => !spaces.removals.replica.tree.has(id))
  }
}

export async function holds(spaceId: string, ask: Ask): Promise<boolean> {
  for await (const _ of ask(compareSpace, { space: fromHex(spaceId), prefixes: ['000'] })) return true
  return false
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
    for await (const answer of ask(compareSpace, { space: fromHex(space.id), prefixes: [...asked] })) {
      const prefix = asked.shift()
      if (prefix !== undefined && 'ids' in answer) {
        // The rest of an unusually long list is fetched by the next comparison.
        const lacking = answer.ids.map(toHex).filter((id) => !replica.tree.has(id))
        ids.push(...lacking.slice(0, MAX_ASKED))
      } else if (prefix !== undefined && 'digests' in answer && prefix.length < TREE_DEPTH) {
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
  for await (const answer of ask(fetchEntries, { space: fromHex(id), ids: [...wanted].map(fromHex) })) {
    const entry = decodeEntry(answer)
    if (entry.space !== id || !wanted.delete(entry.id)) throw unexpected()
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
