import { setImmediate as nextTurn } from 'node:timers/promises'
import * as kv from '../../../../consensus/kv/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { rangeAfter } from './translate.ts'

const PAGE_BYTES = 1_048_576
const PAGE_KEYS = 2048
const REMOTE_PAGE_BYTES = 4_194_304

/** Lists keys of one state. The listing keeps that state on disk, so later writes and compactions do not affect it. */
export function localListing(view: kv.KeyView, found: Iterable<kv.Found | undefined>, keysOnly: boolean): kv.Listing {
  return async function* (sizesOnly = false) {
    const blank = sizesOnly && !keysOnly ? new Uint8Array(kv.MAX_VALUE_BYTES) : undefined
    const page: kv.KeyValue[] = []
    let [visited, bytes] = [0, 0]
    for (const one of found) {
      if (one !== undefined) {
        const entry = view.keyValue(...one, keysOnly || sizesOnly)
        page.push(blank === undefined ? entry : { ...entry, value: blank.subarray(0, kv.sizeOf(one[1])) })
        bytes += entry.key.length + entry.value.length
      }
      if (++visited < PAGE_KEYS && bytes < PAGE_BYTES) continue
      yield page.splice(0)
      await nextTurn()
      visited = bytes = 0
    }
    yield page
  }
}

/** Whether the answer is the first keys of the range in their stored order, so that it can be fetched in pages. */
export function isPageable({ sortTarget = 'key', sortOrder, ...request }: kv.RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request
  const hasFilter = Boolean(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision)
  return sortTarget === 'key' && sortOrder !== 'descend' && !hasFilter
}

/** Answers a range that is too large for one answer of a full node, with a listing that fetches pages of one revision. */
export async function pagedRange(
  request: kv.RangeRequest,
  ask: (request: kv.RangeRequest) => Promise<kv.RangeResponse>,
): Promise<kv.RangeResponse> {
  const counted = await ask({ ...request, countOnly: true })
  const revision = (request.revision ?? 0) > 0 ? request.revision : counted.revision
  const wanted = Math.min(counted.count, (request.limit ?? 0) > 0 ? request.limit! : Infinity)
  async function* listing(): AsyncGenerator<readonly kv.KeyValue[]> {
    let range: kv.KeyRange = request
    for (let [left, limit] = [wanted, 4]; left > 0;) {
      const page = await ask({ ...request, ...range, revision, limit: Math.min(left, limit) }).catch(
        (error: unknown) => {
          if (codeOf(error) !== 'E_KV_TOO_LARGE' || limit === 1) throw error
        },
      )
      const bytes = page?.kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 1) ?? Infinity
      limit = Math.max(1, Math.min(PAGE_KEYS, 4 * limit, Math.floor((limit * REMOTE_PAGE_BYTES) / bytes)))
      if (page === undefined) continue
      yield page.kvs
      if (!page.more) return
      left -= page.kvs.length
      range = rangeAfter(request, page.kvs.at(-1)!.key)
    }
  }
  return { ...counted, listing, more: wanted < counted.count }
}
