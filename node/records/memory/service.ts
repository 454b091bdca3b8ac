import { command, kairos, suggest } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { CodedError, orUndefined } from '../../../protocols/shared/errors.ts'
import { counted, humanSize, printable } from '../../base/cli/text.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { good, warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { serve } from '../../base/http/serve.ts'
import { encrypt } from '../../base/age/age.ts'
import { pinHosting } from '../../files/pins/index.ts'
import { copiesOf } from '../../files/pins/index.ts'
import { notInCell } from '../../mesh/cell/index.ts'
import { journal, type PinnedMemory } from '../journal/index.ts'
import { forget } from './forget.ts'
import type { Listed } from './format.ts'
import { listDistinct } from './plan.ts'
import { readContent } from './read.ts'
import { recover, serveRecovery } from './recover.ts'
import { isOpen, listParts, listPins, listRoots, readFurtherKeys, readSettings } from './roots.ts'
import * as route from './routes.ts'
import { listSealedRemarks, textsIn } from './sealed-remarks.ts'
import { Sealer } from './sealer.ts'
import { pinSnapshot } from './snapshot.ts'

/** The list of snapshots waits this long for their blocks and notes. */
const DESCRIBE_MS = 2000

const PACE = { everyMs: 600_000, delayMs: 60_000 }
/** Work that seals first waits no longer than this. */
const SEAL_FIRST_MS = 30_000

export function create(node: NodeContext): RunningFeature<PinnedMemory> {
  const [sealer, stopping] = [new Sealer(node), new AbortController()]
  /** `doctor` and the metrics show this, so that they read no blocks. */
  let last: route.KeptMemory | undefined
  const survey = async (signal: AbortSignal) => (last = await describe(requireFull(node), signal))
  const seal = async (signal: AbortSignal): Promise<route.KeptMemory> => {
    await sealer.run({ seals: true, tidies: true }, signal)
    const { waiting } = sealer
    return { ...(await survey(signal)), ...(waiting.length > 0 && { waiting }) }
  }
  const tick = (signal: AbortSignal) => readSettings(node) && sealer.tick(signal).finally(() => survey(signal))
  addMetrics(node, sealer, () => last)
  return {
    start: () => sealer.start(),
    stop: async () => stopping.abort(),
    provides: {
      listParts: async (signal) => listParts(node, (await listRoots(node, signal)).filter(isOpen), signal),
      async *listRemarks(signal) {
        for await (const { remarks } of listSealedRemarks(node, signal)) yield textsIn(remarks)
      },
      trySeal: (signal) =>
        sealer
          .run({ seals: true, tidies: false }, anySignal([signal, AbortSignal.timeout(SEAL_FIRST_MS)]))
          .catch(() => undefined),
      keepByDefault: () => sealer.change({}, true),
      pinSnapshot: (taken, asker) => pinSnapshot(node, taken, asker),
    },
    tasks: node.cellState ? [{ name: 'seal memory', ...PACE, run: tick }] : [],
    checks: async () => (readSettings(node) ? [check(last ?? (await survey(stopping.signal)), sealer.problem)] : []),
    handlers: [
      serveRecovery(node),
      serve(route.listMemory, async ({ caller, signal }) => ({
        ...(await survey(signal)),
        ...(await listSnapshots(node, caller.peer !== undefined, signal)),
      })),
      serve(route.readMemory, ({ params, signal }) => readContent(node, params, signal)),
      serve(route.keepMemory, ({ params, signal }) =>
        keep(requireFull(node), sealer, params, signal).then(() => seal(signal)),
      ),
      serve(route.sealMemory, async ({ signal }) => {
        await requireFull(node).cellState!.read()
        if (readSettings(node)?.isOn) return seal(signal)
        throw new CodedError('E_MEMORY_OFF', 'this cell does not seal its journals', {
          hint: `run ${kairos('memory keep')}`,
        })
      }),
      serve(route.forgetMemory, async ({ params: { cid, dryRun }, signal, asker }) => {
        const document = await sealer.exclusively(signal, () => forget(requireFull(node), cid, dryRun, asker))
        // The hosts get the blocks that have replaced those with the text.
        if (!dryRun) void Promise.resolve(tick(stopping.signal)).catch(() => undefined)
        return document
      }),
      serve(route.recoverMemory, ({ params, signal }) =>
        recover(node, params.key, signal).finally(() => (last = undefined)),
      ),
    ],
  }
}

function requireFull(node: NodeContext): NodeContext {
  if (node.cellState === undefined) throw notInCell(node)
  return node
}

async function keep(
  node: NodeContext,
  sealer: Sealer,
  params: ParamsOf<typeof route.keepMemory>,
  signal: AbortSignal,
): Promise<void> {
  const { off, keepSeconds, with: hosts, ...given } = params
  await node.cellState!.read()
  const before = readSettings(node)
  if (given.recipient && !orUndefined(() => encrypt(new Uint8Array(), [Buffer.from(given.recipient!, 'hex')])))
    throw new CodedError('E_PARAMETER', 'recipient: this is not a usable X25519 key')
  if (hosts?.length && !(given.recipient ?? before?.recipient))
    throw new CodedError('E_MEMORY_KEY', 'a copy at a host can be found only with a recovery key', {
      hint: 'add --key-file FILE',
    })
  for (const host of hosts ?? [])
    if (!before?.hosts.includes(host)) await (await node.load(pinHosting)).allowance(host, signal)
  await sealer.change({
    ...given,
    isOn: !off,
    ...(hosts && { hosts: [...new Set(hosts)] }),
    ...(keepSeconds !== undefined && { keepMs: Math.ceil(keepSeconds * 1000) }),
    ...((keepSeconds ?? given.spaceBytes) !== undefined && { floor: 0 }),
  })
}

function measure(all: readonly Listed[]): Pick<route.KeptMemory, 'from' | 'to' | 'stretches' | 'bytes'> {
  const times = all.flatMap((one) => one.times).sort((a, b) => a - b)
  const format = (time: number | undefined): string | null => (time === undefined ? null : new Date(time).toISOString())
  return {
    from: format(times[0]),
    to: format(times.at(-1)),
    stretches: all.length,
    bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
  }
}

async function describe(node: NodeContext, signal: AbortSignal): Promise<route.KeptMemory> {
  const { isOn = false, keepMs = null, spaceBytes = null, hosts = [], recipient } = readSettings(node) ?? {}
  const all = await listRoots(node, signal)
  const roots = all.map(({ pin: { cid }, block, keys }): route.KeptMemory['roots'][number] => ({
    cid,
    state: keys ? 'open' : block ? 'locked' : 'unreadable',
    ...measure(block?.stretches ?? []),
    heldAt: copiesOf(node.cellState!.tree, cid).flatMap(({ host, state }) => (state === 'held' ? host : [])),
  }))
  roots.sort((a, b) => Date.parse(a.to ?? '0') - Date.parse(b.to ?? '0'))
  const settings = { isOn, keepSeconds: keepMs && keepMs / 1000, spaceBytes, hosts, hasRecoveryKey: Boolean(recipient) }
  const recoveryKeys = Number(Boolean(recipient)) + readFurtherKeys(node).length
  const start = readSettings(node) ? undefined : node.use(journal).findSealingStart()
  return {
    ...settings,
    recoveryKeys,
    ...(start !== undefined && { beginsAfter: new Date(start).toISOString() }),
    ...measure(listDistinct(all.filter(isOpen))),
    roots,
  }
}

async function listSnapshots(
  node: NodeContext,
  isForPeer: boolean,
  signal: AbortSignal,
): Promise<Pick<route.KeptMemory, 'snapshots' | 'moreSnapshots'>> {
  const all: { cid: string; created: string }[] = []
  for await (const { cid, created } of listPins(node, 'snapshot', signal)) all.push({ cid, created })
  const newest = all.sort((a, b) => a.created.localeCompare(b.created)).slice(-route.MAX_LISTED_SNAPSHOTS)
  const brief = anySignal([signal, AbortSignal.timeout(DESCRIBE_MS)])
  const describe = async (pin: (typeof all)[number]) => ({
    ...pin,
    ...(await describeSnapshot(node, pin.cid, isForPeer, brief)),
  })
  return { snapshots: await Promise.all(newest.map(describe)), moreSnapshots: all.length - newest.length }
}

/** A note that was not shared stands only in its author's journal, and no peer is told it. What cannot be read is left out. */
async function describeSnapshot(
  node: NodeContext,
  cid: string,
  isForPeer: boolean,
  signal: AbortSignal,
): Promise<{ name?: string; note?: string }> {
  const { name, note, time, signers = {} } = (await readContent(node, { cid }, signal).catch(() => undefined)) ?? {}
  if (name === undefined) return {}
  if (note !== undefined || isForPeer) return { name, ...(note && { note }) }
  const timeMs = Date.parse(time!)
  const asked = { peer: Object.keys(signers)[0]!, from: timeMs, to: timeMs }
  const found = (
    await node
      .use(journal)
      .findSnapshots(asked, signal)
      .catch(() => [])
  )[0]?.note
  return { name, ...(found && { note: found }) }
}

function check({ isOn, from, to, bytes, roots }: route.KeptMemory, problem: string | undefined): Finding {
  const name = 'pinned memory'
  if (problem !== undefined)
    return warning(
      name,
      printable(`the last sealing failed: ${problem}`),
      suggest`remove the cause, and run ${command('memory seal')}`,
    )
  const closed = roots.filter(({ state }) => state !== 'open').length
  const span = `${from === null ? 'nothing yet' : `${humanSize(bytes)} from ${from} to ${to}`}${isOn ? '' : '; sealing is off'}`
  if (closed === 0) return good(name, span)
  const remedy = suggest`${command('memory ls')} names them; ${command('memory recover', ['--key-file', 'FILE'], { if: 'chosen' })} opens locked ones, and ${command('pin rm', ['CID'], { if: 'chosen' })} gives one up`
  return warning(name, `${span}; this node cannot open ${counted(closed, 'root')}`, remedy)
}

function addMetrics(node: NodeContext, sealer: Sealer, last: () => route.KeptMemory | undefined): void {
  const sealed = node.metrics.gauge(
    'kairos_memory_sealed_timestamp_seconds',
    'When this node last sealed its journals; 0 if never',
  )
  const pinned = node.metrics.gauge('kairos_memory_pinned_bytes', 'Bytes of the pinned stretches of the cell')
  node.metrics.beforeScrape(() => {
    sealed.set(sealer.sealedAt / 1000)
    pinned.set(last()?.bytes ?? 0)
  })
}
