// Collects what the cells have attested about the sites of a signal, as of the latest epoch.
import { decodeExport } from '../../../../../consensus/light/file.ts'
import { attestedByTimeOf } from '../../../../../consensus/light/name-proof.ts'
import { cidText } from '../../../../../consensus/light/text.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { names } from '../../../../files/names/index.ts'
import { amendmentsCodec } from '../format/amendments.ts'
import { rootCodec } from '../format/root.ts'
import { cidOfBlock } from '../format/tree.ts'
import type { ReadingsStore } from '../types.ts'
import { recordIn, stateKey, type Attestation } from './contents.ts'
import type { ProvedSite } from './file.ts'

/** How long the chain may take to attest new readings, and how often the node looks. */
const ATTESTED_MS = 30_000
const LOOK_MS = 250

interface Asker {
  readonly node: NodeContext
  readonly store: ReadingsStore
  readonly signal: AbortSignal
}

interface Attested {
  readonly epoch: Uint8Array
  readonly sites: (ProvedSite & Attestation)[]
  /** The blocks of the paths, the signed roots and the amendments. */
  readonly blocks: Map<string, Uint8Array>
  /** Why some sites are missing. */
  problem?: string
}

/**
 * Waits until an epoch attests these records, or later ones. After a while it returns what there is, with a `problem`.
 *
 * @param height - the epoch that the verifier has a checkpoint of
 */
export async function untilAttested(asker: Asker, wanted: readonly Attestation[], height?: number): Promise<Attested> {
  const earlier = wanted.map(({ root }) => root).find(({ mesh }) => mesh !== asker.node.membership.meshId)
  if (earlier !== undefined)
    throw new CodedError('E_READINGS_INVALID', `the site ${earlier.site} signed its readings for an earlier mesh`, {
      hint: 'they can be exported but not proved; choose another site with --site',
    })
  const until = performance.now() + ATTESTED_MS
  for (;;) {
    const attested = await attestedNow(asker, wanted, height).catch((error: unknown) => {
      // A new node has no epoch yet.
      if (codeOf(error) !== 'E_EPOCH_UNKNOWN' || height !== undefined || performance.now() > until) throw error
    })
    if (attested && (attested.problem === undefined || performance.now() > until)) return attested
    asker.node.chain.pace.wake()
    await sleep(LOOK_MS, asker.signal)
  }
}

async function attestedNow(
  { node, store, signal }: Asker,
  wanted: readonly Attestation[],
  height?: number,
): Promise<Attested> {
  const epoch = await node.chain.exportEpoch('latest', height)
  const attested: Attested = { epoch, sites: [], blocks: new Map() }
  const [content, silent] = [decodeExport(epoch), new Set<string>()]
  for (const newest of wanted) {
    const { signal: name, cell, site, siteName, atMs } = newest.root
    if (silent.has(cell)) continue
    try {
      const [state, key] = [attestedByTimeOf(content, cell).root, stateKey(name, site)]
      const question = { cell, key, root: state, what: 'readings', params: { name, site, root: cidText(state) } }
      const path = await node.use(names).pathIn(question, signal)
      const cids = Object.values(recordIn(state, key, path)).filter((cid) => cid !== undefined)
      const blocks = await Promise.all(cids.map((cid) => store.block(cell, cid, signal)))
      const [root, amendments] = [
        blocks[0] && rootCodec.decode(blocks[0]),
        blocks[1] && amendmentsCodec.decode(blocks[1]),
      ]
      if (root === undefined || root.atMs < atMs || (amendments?.serial ?? 0) < (newest.amendments?.serial ?? 0)) {
        attested.problem ??= `no epoch attests the newest readings of ${siteName} yet`
        continue
      }
      attested.sites.push({ cell, site, path: path.map((one) => cidOfBlock('index', one)), root, amendments })
      for (const block of [...path, ...blocks]) attested.blocks.set(cidOfBlock('index', block), block)
    } catch (error) {
      signal.throwIfAborted()
      silent.add(cell)
      attested.problem ??= messageOf(error)
    }
  }
  return attested
}
