import type { CID } from 'multiformats/cid'
import { parsePath } from '../../../../protocols/shared/content-path.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { freeBuffer, freeWhenSent } from '../../../base/host/block-buffers.ts'
import { isInline, type Content, type GetBlock } from '../../../files/content/index.ts'
import type { IpnsNames } from '../../../files/names/index.ts'
import { headerOf, HttpError, notPublic, type Blocks, type Request } from './answer.ts'
import type { PublicIndex } from './public-index.ts'
import { RecentNodes } from './recent-nodes.ts'

/** Kubo's limit. Anybody can write content into such a CID, so the gateway must not serve much of it. */
const MAX_INLINE_BYTES = 128
const DEFAULT_TTL_S = 60
const SENDING = { isForSending: true }

export interface AccessInit {
  content: Pick<Content, 'stored' | 'fetching' | 'local'>
  /** Returns the index as of the agreed state that this node has applied. */
  index: () => PublicIndex
  names: IpnsNames
  servesAll: boolean
}

/** Decides what a request may read. It asks the index before the store, so a refusal reveals nothing about the store. */
export class Access {
  readonly #init: AccessInit
  readonly #recent = new RecentNodes()

  constructor(init: AccessInit) {
    this.#init = init
  }

  get servesAll(): boolean {
    return this.#init.servesAll
  }

  /** Returns the access that a stranger has, whatever `gateway.serve` says. */
  publicOnly(): Access {
    return this.servesAll ? new Access({ ...this.#init, servesAll: false }) : this
  }

  async isPublic(cid: CID): Promise<boolean> {
    return isInline(cid) ? cid.multihash.size <= MAX_INLINE_BYTES : this.#init.index().find(cid)
  }

  /**
   * A request that begins at a public block reads only public blocks, even if the gateway serves everything: other
   * websites can read its answer.
   *
   * @throws {HttpError} 404, or 412 if the request wants only stored content
   */
  async open(root: CID, request: Request): Promise<Blocks & { isPublic: boolean }> {
    const { content, index, servesAll } = this.#init
    const isPublic = await this.isPublic(root)
    const isOnlyIfCached = headerOf(request, 'cache-control')?.includes('only-if-cached') === true
    if (!isPublic && (!servesAll || isFromOtherSite(request))) throw isOnlyIfCached ? notCached() : notPublic()
    let fetch: GetBlock | undefined
    const get: GetBlock = async (cid, signal) => {
      if (isInline(cid)) return cid.multihash.digest
      if (isPublic && !index().has(cid) && !(await index().find(cid))) throw notPublic()
      let bytes = this.#recent.get(cid) ?? (await content.stored(cid, 'checksum', SENDING))
      if (bytes === undefined && isOnlyIfCached) throw notCached()
      bytes ??= await (fetch ??= content.fetching({ isReadOnly: true, ...SENDING }))(cid, signal)
      index().noteRead(cid, bytes)
      if (isPublic) this.#recent.keep(cid, bytes)
      return bytes
    }
    get.release = freeBuffer
    get.releaseWhenSent = freeWhenSent
    return { get, signal: request.signal, isPublic }
  }

  /** Returns what an IPNS name stands for. The mesh is not searched for a name unless the gateway serves everything. */
  async resolveName(address: string, signal: AbortSignal) {
    const { names, servesAll } = this.#init
    const known = await this.versionOf(address)
    if (!servesAll && known === undefined) throw notPublic()
    const first = known ?? (await names.path(`/ipns/${address}`, signal).catch(refuseUnknown))
    const record = await names.record(address, signal)
    // Finding the record takes time, in which the old version may have stopped being public.
    const path = (await this.versionOf(address)) ?? first
    return { ...parsePath(path), record, ttlS: record?.ttlS ?? DEFAULT_TTL_S }
  }

  /** Returns the newest version of a name that is public and complete, so that a site stays up during an update. */
  async versionOf(address: string): Promise<string | undefined> {
    const { names, content, index, servesAll } = this.#init
    const { versions = [], held } = names.known(address) ?? {}
    if (servesAll) return versions[0]
    const rootOf = (version: string): CID => parsePath(version).root
    const isHeldPublic = held !== undefined && index().has(rootOf(held))
    for (const version of versions) {
      const root = rootOf(version)
      if (version === held && isHeldPublic) return held
      if (!isHeldPublic && (await this.isPublic(root))) return version
      if (isHeldPublic && index().isWhole(root) && (await content.local.get(root))?.state === 'pinned') return version
    }
    return undefined
  }

  /** A record may be older than its name, so the content that the record itself names must be public too. */
  async recordOf(address: string, signal: AbortSignal) {
    const { record, ttlS } = await this.resolveName(address, signal)
    if (record === undefined) throw notPublic()
    const isPublic = record.value.startsWith('/ipfs/') && (await this.isPublic(parsePath(record.value).root))
    if (!isPublic && !this.#init.servesAll) throw notPublic()
    return { bytes: record.bytes, ttlS, isPublic }
  }
}

/** The answer is the same for content that is stored but not public. */
function notCached(): HttpError {
  return new HttpError(412, 'this gateway has no stored copy to serve')
}

/** Another website cannot read a private answer, but could tell from its timing whether the mesh has the content. */
function isFromOtherSite(request: Request): boolean {
  const site = headerOf(request, 'sec-fetch-site')
  return (site === 'cross-site' || site === 'same-site') && headerOf(request, 'sec-fetch-dest') !== 'document'
}

function refuseUnknown(error: unknown): never {
  throw codeOf(error) === 'E_IPNS_UNKNOWN' ? new HttpError(502, 'the mesh has no valid record of that name') : error
}
