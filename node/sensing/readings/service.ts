import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { answerCodec, READINGS } from '../../../protocols/readings/index.ts'
import type { Member } from '../../../protocols/admission/index.ts'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { serveCalls } from '../../../protocols/shared/call.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { holds, requireRight } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { checkStored } from '../../files/pins/index.ts'
import { Calls, type Answerer } from './calls.ts'
import type { CellPorts } from './cell/commit.ts'
import { forget } from './cell/forget.ts'
import { CellServer } from './cell/server.ts'
import type { ReadingsConfig } from './config.ts'
import { NO_READINGS, toBytes } from './format/columns.ts'
import { findingsOf } from './health.ts'
import { createReading } from './read-handlers.ts'
import { Reader } from './reader.ts'
import { Site } from './site/site.ts'
import type { Readings } from './types.ts'

const CHECK_RETRIES = 6

export function create(node: NodeContext, config: ReadingsConfig): RunningFeature<Readings> {
  const { network, metrics, membership, cellState } = node
  const stopping = new AbortController()
  const calls = new Calls(node, (...call) => answer(...call))
  const reader = new Reader(node, calls)
  const counter = metrics.counter('kairos_readings_site_total', 'Readings of the kept signals of this node', [
    'outcome',
  ])
  const onCount = (outcome: string, count: number): void => counter.inc({ outcome }, count)
  const site = new Site({ node, calls, reader, isLost: isLost.bind(undefined, node) }, config, {
    stopped: stopping.signal,
    onCount,
  })
  const backlog = metrics.gauge('kairos_readings_backlog_bytes', 'Readings that this node has not handed in yet')
  metrics.beforeScrape(() => backlog.set(site.backlogBytes))
  const allowanceOf = ({ role }: Member): number | null => (role === 'full' ? null : config.allowance_bytes)
  const ports = { node, reader, allowanceOf }
  const answer = answererOf(node, site, cellState && new CellServer(ports, cellState))
  const provides = serviceOf(ports, site)
  const reading = createReading(node, provides)
  return {
    provides,
    ...reading,
    async start() {
      await site.start()
      await serveCalls(
        network.libp2p,
        READINGS,
        async (request, peer, signal) => answerCodec.encode({ [request.op]: await answer(request, `${peer}`, signal) }),
        stopping.signal,
      )
    },
    async stop() {
      stopping.abort(new CodedError('E_STOPPING', 'the node is stopping'))
      await network.libp2p.unhandle(READINGS.id)
      await site.stop()
    },
    answers: {
      ...reading.answers,
      async *backlog(_params, { peer }) {
        for (const [signal, { readings, failure }] of site.signals) {
          if (holds(peer && membership.limitOf(peer), ['readings.read'], signal))
            yield { signal, readings, problem: failure === undefined ? null : messageOf(failure.error) }
        }
      },
    },
    checks: () => findingsOf(site, config),
  }
}

/**
 * A block that no holder has confirmed counts as lost, because this node's cache may have the only copy. A holder pins a
 * segment a moment after the cell has agreed on it, so an unpinned block is checked again.
 */
export async function isLost(node: NodeContext, cids: readonly string[], signal: AbortSignal): Promise<boolean> {
  // The blocks have no links. As raw blocks they are not fetched to look for some, which a limited site may not do.
  const roots = cids.map((cid) => CID.createV1(RAW, CID.parse(cid).multihash))
  for (let attempt = 0; ; attempt++) {
    const found = await checkStored(node, { cell: node.membership.self.cell, roots }, signal)
    if (found.state === 'readable') return false
    if (!found.isUnpinned || attempt === CHECK_RETRIES) return true
    await sleep(backoffMs(attempt, 50, 1000), signal)
  }
}

function serviceOf(ports: CellPorts, site: Site): Readings {
  const { node, reader } = ports
  return {
    records: reader.records.bind(reader),
    view: reader.view.bind(reader),
    block: reader.block.bind(reader),
    entries: reader.entries.bind(reader),
    segment: reader.segment.bind(reader),
    read: reader.read.bind(reader),
    handIn: reader.handIn.bind(reader),
    import: async (name, batches) => site.recording(name).import(batches),
    keep: (terms, isUtc) => site.keep(terms, isUtc),
    async handInAll(signal) {
      for (const kept of site.signals.values()) if (kept.readings > 0) await kept.handInNow(signal)
    },
    release: (name) => site.release(name),
    async forget(...call) {
      if (node.cellState === undefined) throw notFull()
      return forget(ports, ...call)
    },
  }
}

function answererOf({ membership }: NodeContext, site: Site, server: CellServer | undefined): Answerer {
  return async (request, peerId, signal) => {
    const asker = peerId === membership.self.peerId ? membership.self : membership.member(peerId)
    if (asker === undefined) throw new CodedError('E_FORBIDDEN', 'only members can ask for readings')
    if (request.op === 'open' || request.op === 'hand-in') {
      requireRight(asker.allow, ['readings.read'], request.signal)
      const kept = site.signals.get(request.signal)
      if (request.op === 'open') return toBytes((await kept?.open(request, signal)) ?? NO_READINGS)
      await kept?.handInNow(signal)
      return null
    }
    if (server === undefined) throw notFull()
    if (request.op === 'roots') return server.roots(request, asker)
    if (request.op === 'head') return server.head(request, asker)
    return request.op === 'block' ? server.block(request, asker, signal) : server.commit(request, asker, signal)
  }
}

function notFull(): CodedError {
  return new CodedError('E_NOT_IN_ROLE', 'only a full node holds the readings of its cell', {
    hint: 'run the command on a full node',
  })
}
