import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import type { Member } from '../../../../protocols/admission/index.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { holds, requireRight } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { Handler } from '../../../base/http/serve.ts'
import { checkStored } from '../../../files/pins/index.ts'
import { Calls, HurriedCalls, type Answerer } from './calls.ts'
import { keysOfSite } from './cell/allowance.ts'
import { lengthenAll, type Amender } from './cell/amend.ts'
import type { CellPorts } from './cell/change.ts'
import { amendingHandlers } from './cell/handlers.ts'
import { forget } from './cell/forget.ts'
import { CellServer } from './cell/server.ts'
import type { ReadingsConfig } from './config.ts'
import { NO_READINGS, toBytes } from './format/columns.ts'
import { NO_TABLE, PLAIN, tableToBytes } from './format/table.ts'
import { findingsOf } from './health.ts'
import { ROUTES } from './peer-routes.ts'
import { createReading } from './read-handlers.ts'
import { Reader } from './reader.ts'
import { isInAudience } from './rights.ts'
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
  const ports = { node, reader, allowanceOf, stopped: stopping.signal }
  const server = cellState && new CellServer(ports, cellState)
  const answer = answererOf(node, site, server)
  const hurried = new Reader(node, new HurriedCalls(node, answererOf(node, site, server, true), stopping.signal))
  const provides = { ...serviceOf(ports, site, calls), hurried }
  function onConnect({ detail: peer }: CustomEvent<PeerId>): void {
    // From now on this site could know of an erasure.
    for (const kept of site.signals.values()) kept.endSlice()
    void server?.amender.finishAll(stopping.signal, keysOfSite(cellState!.tree, `${peer}`))
  }
  const reading = createReading(node, provides, server?.amender)
  return {
    provides,
    ...reading,
    handlers: [...reading.handlers, ...amendingHandlers(ports, () => amenderOf(server)), ...servePeers(answer)],
    async start() {
      await site.start()
      network.libp2p.addEventListener('peer:connect', onConnect)
    },
    async stop() {
      stopping.abort(new CodedError('E_STOPPING', 'the node is stopping'))
      network.libp2p.removeEventListener('peer:connect', onConnect)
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
    checks: () => findingsOf(site, config, node.membership.self),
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

function serviceOf(ports: CellPorts, site: Site, calls: Calls): Omit<Readings, 'hurried'> {
  const { node, reader } = ports
  return {
    records: reader.records.bind(reader),
    view: reader.view.bind(reader),
    block: reader.block.bind(reader),
    entries: reader.entries.bind(reader),
    table: reader.table.bind(reader),
    read: reader.read.bind(reader),
    handIn: reader.handIn.bind(reader),
    import: async (name, batches, series) => site.recording(name).import(batches, series),
    keep: (terms, isUtc) => site.keep(terms, isUtc),
    handInAll: (going) => site.handInAll(going),
    lengthen(name, keepS, signal) {
      const ask = (fromUs: number) =>
        calls.cell(node.membership.self.cell, { op: 'lengthen', signal: name, keepS, fromUs }, signal)
      return site.recording(name).lengthen(keepS, () => lengthenAll(ask).catch(notLengthened), signal)
    },
    release: (name) => site.release(name),
    async forget(...call) {
      if (node.cellState === undefined) throw notFull()
      return forget(ports, ...call)
    },
  }
}

function servePeers(answer: Answerer): Handler[] {
  return Object.entries(ROUTES).map(([op, route]) =>
    servePeer(route, ({ params, signal }, peer) => answer({ op, ...params } as never, peer, signal)),
  )
}

function answererOf(node: NodeContext, site: Site, server: CellServer | undefined, isHurried = false): Answerer {
  return async (request, asker, signal) => {
    if (request.op === 'open' || request.op === 'open-series' || request.op === 'hand-in') {
      requireRight(asker.allow, ['readings.read'], request.signal)
      // A signal that is not shared looks like one that this site does not have.
      const kept = (await isInAudience(node, asker, request.signal, signal))
        ? site.signals.get(request.signal)
        : undefined
      if (request.op === 'hand-in') return (await kept?.handInNow(signal), null)
      const table = (await kept?.open(request, signal)) ?? NO_TABLE
      if (request.op === 'open-series') return tableToBytes(table)
      if (table.keys().every((series) => series === PLAIN)) return toBytes(table.get(PLAIN) ?? NO_READINGS)
      throw new CodedError('E_READINGS_PARTIAL', 'the backlog holds several series, but a plain signal was requested')
    }
    if (server === undefined) throw notFull()
    if (request.op === 'signals') return server.signals(asker)
    if (request.op === 'roots') return server.roots(request, asker, isHurried)
    if (request.op === 'erased') return server.erased(request, asker, signal)
    if (request.op === 'lengthen') return server.lengthen(request, asker, signal)
    if (request.op === 'head') return server.head(request, asker)
    return request.op === 'block' ? server.block(request, asker, signal) : server.commit(request, asker, signal)
  }
}

/** A cell that has no record yet has nothing to lengthen. */
function notLengthened(cause: unknown): number {
  if (codeOf(cause) === 'E_NOT_KEPT') return 0
  throw new CodedError(
    codeOf(cause),
    `the cell did not extend the retention of the kept readings: ${messageOf(cause)}`,
    {
      hint: 'the settings are unchanged; try again when the cell can be reached',
      cause,
    },
  )
}

function amenderOf(server: CellServer | undefined): Amender {
  if (server === undefined) throw notFull()
  return server.amender
}

function notFull(): CodedError {
  return new CodedError('E_NOT_IN_ROLE', 'only a full node holds the readings of its cell', {
    hint: 'run the command on a full node',
  })
}
