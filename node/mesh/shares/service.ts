import { isUnconfirmed, OTHER_CELLS, type Opening } from '../../../consensus/cell-state/index.ts'
import { command, formatCommand, kairos, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'
import { printable, someOf } from '../../base/cli/text.ts'
import { MESH, PRIVATE, type Shared } from '../../base/host/audience.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import { serve } from '../../base/http/serve.ts'
import { listAllOpenings } from '../cell/index.ts'
import { recordShare } from './any-role.ts'
import { ALL, audienceOf, sharesOfKind } from './commands.ts'
import { Inbox } from './inbox.ts'
import { endingFor, narrow, requireInAudience, sharedWith } from './narrow.ts'
import { offersTo, tellPartners } from './offers.ts'
import { listOffers, readAudiences, setAudience, tellOffers } from './peer-routes.ts'
import type { Received } from './received.ts'
import { confirmCells, confirmOpenings } from './restored.ts'
import { confirmShares, endShare, listShares, shareAll, type ShareRow } from './routes.ts'
import { parseAudience, setShare } from './set-share.ts'

/** An honest cell tells its list at most once a second, and seldom that often. */
const TELLINGS = { burst: 30, ratePerSecond: 0.1 }

export function create(node: NodeContext): RunningFeature<Pick<Inbox, 'list'>> {
  const inbox = new Inbox(node)
  const tellings = new TokenBuckets(1024)
  let stopTelling: (() => Promise<void>) | undefined
  return {
    async start() {
      await inbox.start()
      stopTelling = tellPartners(node)
    },
    stop: async () => stopTelling?.(),
    provides: inbox,
    status: () => inbox.status(),
    handlers: [
      serve(listShares, async ({ params, caller, signal }) => {
        const shared = await listShared(node)
        if (params.received !== true) return { shares: shared.map(rowOf) }
        const received = await inbox.list(caller, signal)
        return { shares: [...shared, ...listWrittenElsewhere(received, shared)].map(rowOf), received }
      }),
      serve(endShare, async ({ params, signal }) => ({ ended: (await end(node, params, signal)).map(rowOf) })),
      servePeer(listOffers, (_call, { cell }) => offersTo(node, cell)),
      servePeer(tellOffers, async ({ params, signal }, { cell }) => {
        const isPartner = cell !== node.membership.self.cell && node.membership.verifier.isOperator(cell)
        if (isPartner && tellings.take(cell, TELLINGS, performance.now())) await inbox.hear(cell, params, signal)
        return null
      }),
      serve(confirmShares, async ({ params }) => ({ confirmed: (await confirm(node, params)).map(rowOf) })),
      serve(shareAll, async ({ params: { share = MESH } }) => {
        const audience = parseAudience(node.membership, share)
        await node.cellState!.read()
        await setShare(node.cellState!, { ...ALL, audience })
        return { audience: [...audience] }
      }),
      servePeer(readAudiences, ({ params: { kind, names } }) =>
        names.map((name) => [...audienceOf(node.cellState!.tree, kind, name)]),
      ),
      servePeer(setAudience, async ({ params, signal }) => (await recordShare(node, params, signal), null)),
    ],
    checks: () => checkUnconfirmed(node),
  }
}

type Listed = Shared & Pick<ShareRow, 'isUnconfirmed'>

/** Lists the other cells that wait, as far as this node knows of them. */
function listUnconfirmedCells({ membership, chain }: NodeContext): (Shared & Opening)[] {
  const signers = chain.state.operators.flatMap(({ cell }) =>
    membership.verifier.signersOf(cell).map((peerId) => ({ peerId, cell })),
  )
  const waiting = [...membership.members(), ...signers].filter(
    (one) => one.cell !== membership.self.cell && membership.isHeldBack(one),
  )
  return [...Map.groupBy(waiting, ({ cell }) => cell)].map(([name, [first]]) => ({
    kind: OTHER_CELLS.kind,
    name,
    audience: [name],
    end: membership.verifier.isOperator(name)
      ? command('validator move remove-operator', [name])
      : command('member rm', [first!.peerId]),
  }))
}

async function listUnconfirmed(node: NodeContext): Promise<(Shared & Opening)[]> {
  const { cellState, membership } = node
  const { verifier, self } = membership
  const all = await listAllOpenings(() => cellState!.tree, verifier.roster!.origin)
  const newcomers = verifier.listNewcomers().map(({ subject, name }) => ({
    kind: 'node',
    name: subject,
    label: name,
    audience: [self.cell],
    end: command('member rm', [subject, '--lost']),
  }))
  const held = all.filter((one) => one.kind !== OTHER_CELLS.kind && isUnconfirmed(cellState!.tree, one))
  return [...held, ...newcomers, ...listUnconfirmedCells(node)]
}

async function checkUnconfirmed(node: NodeContext): Promise<Finding[]> {
  const waiting = (await listUnconfirmed(node)).map(({ kind, name, label }) => printable(`${kind} ${label || name}`))
  if (waiting.length === 0) return []
  return [
    warning(
      'restored access',
      `the cell was restored or recovered, so these are held back until you confirm them: ${someOf(waiting)}`,
      suggest`check ${command('share ls')}, end what you had withdrawn in the lost time, and run ${command('share confirm')}`,
    ),
  ]
}

async function confirm(node: NodeContext, { kind, name }: ParamsOf<typeof confirmShares>): Promise<Shared[]> {
  await node.cellState!.read()
  const { verifier } = node.membership
  const meant = (await listUnconfirmed(node)).filter(
    (one) => one.kind === (kind ?? one.kind) && [one.name, one.label].includes(name ?? one.name),
  )
  if (meant.length === 0 && kind !== undefined)
    throw new CodedError('E_SHARE_UNKNOWN', `no ${kind} ${name === undefined ? '' : `called ${name} `}is unconfirmed`, {
      hint: `give the kind and the name as ${kairos('share ls')} shows them`,
    })
  // A node that the state does not know chooses its own name, and could take that of another.
  if (meant.length > 1 && name !== undefined)
    throw new CodedError('E_INVALID_INPUT', `${meant.length} shares of that kind are called ${name}`, {
      hint: `give one of ${someOf(meant.map((one) => one.name))}`,
    })
  const hasAllCells = name === undefined && (kind ?? OTHER_CELLS.kind) === OTHER_CELLS.kind
  await confirmOpenings(node.cellState!, hasAllCells ? [...meant, OTHER_CELLS] : meant)
  const audiences = meant.flatMap((one) => (one.kind === 'node' ? [] : one.audience))
  await confirmCells(node.cellState!, [...new Set(audiences)])
  for (const certificate of verifier.listNewcomers())
    if (meant.some((one) => one.name === certificate.subject)) await verifier.roster!.commit(certificate)
  return meant
}

async function listShared(node: NodeContext): Promise<Listed[]> {
  await node.cellState!.read()
  const waiting = (await listUnconfirmed(node)).map((one) => ({ ...one, isUnconfirmed: true as const }))
  const ofFeatures = await Promise.all(allFeatures().map(async ({ shared }) => [...((await shared?.(node)) ?? [])]))
  // What is always shared is not shared while it waits.
  const isWaiting = (one: Shared): boolean =>
    one.end === null && waiting.some(({ kind, name }) => kind === one.kind && name === one.name)
  const open = ofFeatures.flat().filter((one) => !isWaiting(one))
  return [...sharesOfKind(node.cellState!.tree, ALL.kind), ...open, ...waiting]
}

/** Other devices of this cell may write to a folder whose home is elsewhere. Only its home knows of them all. */
function listWrittenElsewhere({ rows }: Received, listed: readonly Shared[]): Shared[] {
  const isListed = ({ kind, name }: Received['rows'][0]): boolean =>
    listed.some((one) => one.kind === kind && one.name === name)
  return rows
    .filter((row) => row.kind === 'folder' && row.isWritable && !isListed(row))
    .map(({ kind, name, cell }) => {
      const label = name.slice(0, 12)
      return { kind, name, label, audience: [cell], end: command('folder rm', [label], { on: 'nodes' }) }
    })
}

function rowOf({ kind, name, label, audience, end, isUnconfirmed: waits }: Listed): ShareRow {
  const ending = end === undefined ? command('share rm', kind === ALL.kind ? [kind] : [kind, name]) : end
  return {
    kind,
    name,
    label: label || null,
    audience: [...audience],
    end: ending && formatCommand(ending, ''),
    ending,
    ...(waits && { isUnconfirmed: waits }),
  }
}

async function end(
  node: NodeContext,
  { kind, name = ALL.name, from }: ParamsOf<typeof endShare>,
  signal: AbortSignal,
): Promise<Shared[]> {
  const all = await listShared(node)
  const meant = all.filter((one) => one.kind === kind && [one.name, one.label].includes(name))
  const what = name === ALL.name ? kind : `the ${kind} ${name}`
  if (meant.length === 0) {
    const named = all.filter((one) => [one.name, one.label].includes(name === ALL.name ? kind : name))
    if (from !== undefined && named.length > 0) requireInAudience(node, named, name === ALL.name ? kind : name, from)
    const fitting = from === undefined ? named : sharedWith(node, named, from)
    const near = fitting.find((one) => one.end === undefined) ?? fitting[0]
    const instead = near && rowOf(from === undefined ? near : { ...near, end: endingFor(near, from) }).ending
    throw new CodedError('E_SHARE_UNKNOWN', `found no share to end for ${what}`, {
      hint: instead
        ? suggest`did you mean ${{ ...instead, isMention: true }}?`
        : `give the kind and the name as ${kairos('share ls')} shows them`,
    })
  }
  if (from !== undefined) return narrow(node, { meant, all, what, from }, signal)
  const ended = meant.filter((one) => one.end === undefined)
  for (const one of ended) await setShare(node.cellState!, { kind, name: one.name, audience: PRIVATE })
  const left = meant.find((one) => one.end !== undefined)
  if (left === undefined) return ended
  throw new CodedError('E_INVALID_INPUT', `the cell still shares ${what} with ${left.audience.join(', ')}`, {
    hint: left.end === null ? 'this share cannot be ended' : suggest`run ${left.end!}`,
  })
}
