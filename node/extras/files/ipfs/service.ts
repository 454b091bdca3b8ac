import type { CID } from 'multiformats/cid'
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { parsePath } from '../../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { MAX_BLOCK_BYTES, resolvePath, type GetBlock } from '../../../files/content/index.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import { current, outsideMarks, type Outside } from '../../../files/pins/index.ts'
import { watchArchive } from './archives.ts'
import type { IpfsConfig } from './config.ts'
import { DagFetch } from './dag-fetch.ts'
import { noSources, type JobParts } from './job.ts'
import { Jobs } from './jobs.ts'
import { fromMesh, MESH_FIRST_MS } from './mesh-first.ts'
import { Origins } from './origins.ts'
import { answerOutside, publishingRisk } from './provenance.ts'
import { Sources } from './sources.ts'

const HOUR_MS = 3_600_000

function refuse(): never {
  throw new CodedError('E_NOT_IN_ROLE', 'only a full node can fetch from outside', {
    hint: 'ask a full node of the cell: kairos --path DIR, or --api URL',
  })
}
const NO_CELL = { requireSources: refuse, resolve: refuse, publishingRisk: refuse, records: refuse }

export function create(node: NodeContext, config: IpfsConfig): RunningFeature<Outside> {
  const origins = new Origins(node.content, node.store('outside-blocks'), node.store('suspect-blocks'))
  const watch = () => watchArchive(node.content, origins)
  const answers = { outside: answerOutside(node, origins) }
  const run = (signal: AbortSignal) => origins.sweep(signal)
  const sweep = { name: 'origins of blocks', everyMs: 24 * HOUR_MS, delayMs: HOUR_MS, run }
  if (node.cellState === undefined) return { provides: { ...NO_CELL, watchArchive: watch }, answers, tasks: [sweep] }
  const sources = new Sources(config)
  const fetched = node.metrics.counter('kairos_outside_fetched_bytes_total', 'Verified bytes from outside sources')
  const parts: JobParts = { node, cell: node.cellState, sources, origins, onFetched: (bytes) => fetched.inc(bytes) }
  const jobs = new Jobs(parts)
  return {
    start: async () => jobs.start(),
    async stop() {
      await jobs.stop()
      sources.close()
    },
    provides: {
      requireSources() {
        if (sources.isEmpty) throw noSources()
      },
      resolve: (path, asker) => resolve(parts, path, asker),
      publishingRisk: (cid, signal) => publishingRisk(node, origins, cid, signal),
      watchArchive: watch,
      records: (address, signal) => sources.records(address, signal),
    },
    answers,
    tasks: [sweep],
    checks: () => check(parts),
  }
}

async function resolve({ node, sources, origins }: JobParts, text: string, asker: Asker): Promise<CID> {
  const path = parsePath(text)
  const lease = node.content.local.hold()
  const blocks = origins.blocks(lease)
  const mesh = { get: node.content.fetching(), timeoutMs: MESH_FIRST_MS, signal: asker.signal }
  const get: GetBlock = async (cid) => {
    await node.content.guardOf(asker)?.requireBlock(cid, asker.signal)
    const known = await fromMesh(node, cid, mesh)
    if (known !== undefined) return known
    const limits = { isDirect: true, maxBytes: MAX_BLOCK_BYTES }
    const fetch = new DagFetch({ root: cid, provided: path.root, ...limits, sources, blocks, signal: asker.signal })
    await fetch.run()
    const bytes = await blocks.get(cid)
    if (bytes !== undefined) return bytes
    const failures = fetch.tallies.map(({ source, error }) => `${source}: ${error}`).join('; ')
    throw new CodedError('E_SOURCES_FAILED', `no source supplied ${cid} (${failures})`, {
      hint: 'check the CID, or add a source to ipfs.gateways',
    })
  }
  return resolvePath(path, { get, signal: asker.signal }).finally(() => lease.release())
}

function check({ cell: { tree } }: JobParts): Finding[] {
  const marks = [...outsideMarks.entries(tree)].filter(([key, mark]) => current(tree, key, mark))
  const [stuck, ...others] = marks.filter(([, { report }]) => /^(retrying|failed)$/.test(report?.state ?? ''))
  if (stuck === undefined) return marks.length === 0 ? [] : [good('outside', 'no fetch from outside is failing')]
  const message = `${others.length + 1} pins cannot be fetched from outside, such as ${stuck[0]}`
  return [warning('outside', message, suggest`${command('pin status', [stuck[0]!])} names the failure of each source`)]
}
