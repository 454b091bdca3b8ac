import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { CID } from 'multiformats/cid'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { linksOf, traverse, type GetBlock, type Lease } from '../../../files/content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { outsideReport, type OutsideMark, type OutsideReport } from '../../../files/pins/index.ts'
import { DagFetch, type SourceTally } from './dag-fetch.ts'
import { fromMesh, MESH_FIRST_MS } from './mesh-first.ts'
import type { Origins } from './origins.ts'
import type { Sources } from './sources.ts'

const REPORT_MS = 2000
/** The mesh has the root, and may take this long for each further block. */
const MESH_BLOCK_MS = 15_000
/** These limits keep a report within one value of the agreed state. */
const MAX_SOURCES = 8
const MAX_WITHHELD = 16
const MAX_WITHHELD_CHARS = 1100
const FINAL_ERRORS = /^E_(DAG_TOO_LARGE|CONTENT_MALFORMED|CODEC_UNSUPPORTED|HASH_UNSUPPORTED)$/

export interface JobParts {
  node: NodeContext
  cell: CellState
  sources: Sources
  origins: Origins
  onFetched(bytes: number): void
}

/** Fetches one pin from outside, and reports to the cell what each source supplied and what none of them did. */
export class Job {
  readonly #parts: JobParts
  readonly #root: CID
  readonly #mark: OutsideMark
  readonly #lease: Lease
  #report: OutsideReport
  #agreed: OutsideReport | null
  #hasAskedMesh = false

  constructor(
    parts: JobParts,
    cid: string,
    mark: OutsideMark,
    { isDirect, lease }: { isDirect: boolean; lease: Lease },
  ) {
    this.#parts = parts
    this.#root = CID.parse(cid)
    this.#mark = mark
    this.#lease = lease
    this.#agreed = mark.report
    const before = mark.report?.isDirect === isDirect ? mark.report : undefined
    const { sources = [], withheld = null } = before ?? {}
    this.#report = { state: 'fetching', isDirect, sources, error: null, withheld }
  }

  /** Makes one attempt. @returns whether the job has ended */
  async attempt(signal: AbortSignal): Promise<boolean> {
    try {
      const isComplete = this.#report.state === 'retrying' && (await this.#isPinned(signal))
      if (isComplete) this.#report = { ...this.#report, state: 'done', error: null }
      else if (await this.#isInMesh(signal)) this.#conclude([this.#root], 'done')
      else await this.#fetch(signal)
    } catch (error) {
      signal.throwIfAborted()
      const state = FINAL_ERRORS.test(codeOf(error)) ? 'failed' : 'retrying'
      this.#report = { ...this.#report, state, error: { code: codeOf(error), message: plain(messageOf(error), 200) } }
    }
    await this.#submit()
    return this.#report.state !== 'retrying'
  }

  /** The mesh may have supplied the blocks that the sources lack. */
  async #isPinned(signal: AbortSignal): Promise<boolean> {
    return (
      (await this.#parts.node.operations.pins.status(String(this.#root), { local: false }, ownWork(signal))).pinned > 0
    )
  }

  async #isInMesh(signal: AbortSignal): Promise<boolean> {
    const { node, origins } = this.#parts
    const root = this.#root
    const isKnownOutside = this.#report.sources.some(({ blocks }) => blocks > 0) || (await origins.isFromOutside(root))
    if (this.#hasAskedMesh || isKnownOutside) return false
    this.#hasAskedMesh = true
    const fetching = node.content.fetching()
    const get: GetBlock = async (cid, either) => {
      const timeoutMs = cid.equals(root) ? MESH_FIRST_MS : MESH_BLOCK_MS
      await this.#lease.add(cid)
      const bytes = await fromMesh(node, cid, { get: fetching, timeoutMs, signal: either })
      if (bytes === undefined) throw new CodedError('E_CONTENT_NOT_FOUND', `the mesh does not have ${cid}`)
      return bytes
    }
    const seen = new Set<string>()
    const isNew = ({ bytes }: CID): boolean => seen.size < seen.add(keyOf(bytes)).size
    const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
      const links = this.#report.isDirect ? [] : linksOf(cid, bytes).filter(isNew)
      return { output: [], children: links.map((link) => ({ cid: link, context: undefined })) }
    }
    try {
      // The walk yields nothing, so its first step is its end.
      await traverse({ cid: root, context: undefined }, { get, visit, signal }).next()
      return true
    } catch (error) {
      if (codeOf(error) === 'E_CONTENT_NOT_FOUND') return false
      throw error
    }
  }

  async #fetch(signal: AbortSignal): Promise<void> {
    const { sources, origins, onFetched } = this.#parts
    if (sources.isEmpty) throw noSources()
    const { isDirect, sources: before } = this.#report
    const blocks = origins.blocks(this.#lease)
    const fetch = new DagFetch({ root: this.#root, isDirect, maxBytes: this.#mark.maxBytes, sources, blocks, signal })
    const count = (): void => void (this.#report = { ...this.#report, sources: merged(before, fetch.tallies) })
    const ended = new AbortController()
    const reporting = (async () => {
      while (await delay(REPORT_MS, true, { signal: ended.signal }).catch(() => false)) {
        count()
        // A lost report of progress is replaced by the next one.
        await this.#submit().catch(() => undefined)
      }
    })()
    try {
      const lacking = await fetch.run()
      ended.abort()
      await reporting
      this.#conclude(lacking, lacking.length === 0 ? 'done' : 'retrying')
    } finally {
      ended.abort()
      await reporting
      count()
      onFetched(fetch.tallies.reduce((sum, { bytes }) => sum + bytes, 0))
    }
  }

  #conclude(lacking: readonly CID[], state: OutsideReport['state']): void {
    const cids = lacking.slice(0, MAX_WITHHELD + 1).map(String)
    const fits = cids.length <= MAX_WITHHELD && cids.join('').length <= MAX_WITHHELD_CHARS
    this.#report = { ...this.#report, state, error: null, withheld: fits ? cids : null }
  }

  async #submit(): Promise<void> {
    const report = this.#report
    if (isDeepStrictEqual(report, this.#agreed)) return
    await this.#parts.cell.submit(
      requestOf(outsideReport, { key: String(this.#root), asked: this.#mark.asked, report }),
    )
    this.#agreed = report
  }
}

export function noSources(): CodedError {
  return new CodedError('E_NO_SOURCES', 'this node has no outside source: ipfs.gateways and ipfs.routers are empty', {
    hint: `run ${kairos("config set ipfs.gateways '[https://GATEWAY]'")}, and restart the node`,
  })
}

/** Adds the tallies of an attempt to those of the earlier ones. Sources that have supplied blocks are kept first. */
function merged(before: readonly SourceTally[], now: readonly SourceTally[]): SourceTally[] {
  const all = new Map(before.map((tally) => [tally.source, tally]))
  for (const tally of now) {
    const source = plain(tally.source, 64)
    const { blocks = 0, bytes = 0 } = all.get(source) ?? {}
    const error = tally.error === null ? null : plain(tally.error, 160)
    all.set(source, { source, blocks: blocks + tally.blocks, bytes: bytes + tally.bytes, error })
  }
  return [...all.values()].sort((one, other) => Math.sign(other.blocks) - Math.sign(one.blocks)).slice(0, MAX_SOURCES)
}

function plain(text: string, maxChars: number): string {
  return text.replace(/[^\x20-\x7e]/gu, '?').slice(0, maxChars)
}
