import { access, constants } from 'node:fs/promises'
import {
  command,
  configure,
  connectTo,
  JOIN_AGAIN,
  JOIN_ANEW,
  kairos,
  phrase,
  RESTART,
  suggest,
  type Advice,
} from '../../../protocols/shared/advice.ts'
import { someOf } from '../../base/cli/text.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { AT_THE_SENSOR, bad, diagnosed, good, lasting, warning, type Finding } from '../../base/host/findings.ts'
import { IS_MAC, LOCAL_NETWORK } from '../../base/system/system.ts'
import { expectsPeers } from './expects-peers.ts'
import { twinTexts } from './twin-text.ts'

/** Of the block quota: above it the next `add` may be refused. */
const QUOTA_WARNING = 0.9

type Check = (parts: Parts) => Finding | Promise<Finding>

const CHECKS: readonly Check[] = [listening, connected, keys, store, quota, signal, reporting]

/** Known bad states of what every node has; each feature checks its own. */
export function checkNode(parts: Parts): Promise<Finding[]> {
  return Promise.all(CHECKS.map((check) => check(parts)))
}

/** What a node does about these refusals by its peers. */
const REJOIN = new Map<string | undefined, Advice>(
  Object.entries({
    E_CERT_REVOKED: phrase(
      '; if your cell has revoked this node or its inviter, join with a new ticket in an empty directory',
      JOIN_ANEW,
    ),
    E_CERT_NOT_FROM_GENESIS: suggest`; if your cell was restored from a backup that is older than this node, stop this node and run ${JOIN_AGAIN} with a new ticket`,
  }),
)

function finding(check: string, ok: boolean, message: string, remedy: string | Advice): Finding {
  return ok ? good(check, message) : bad(check, message, remedy)
}

function counted(count: number, one: string, many: string): string {
  return `${count} ${count === 1 ? one : many}`
}

function listening({ network, config }: Parts): Finding {
  const addresses = network.libp2p.getMultiaddrs()
  const wanted = config.network.listen.length > 0
  return finding(
    'listening',
    !wanted || addresses.length > 0,
    addresses.length > 0
      ? `the node has ${counted(addresses.length, 'address', 'addresses')}`
      : 'the node is not listening on any address',
    suggest`choose an address of this machine with a free port, and ${configure('network.listen', 'ADDRESS')}`,
  )
}

async function connected(parts: Parts): Promise<Finding> {
  const { network, refusals } = parts
  const count = network.libp2p.getPeers().length
  const last = refusals.ofThisNode().at(-1)
  const refusal = last === undefined ? '' : `; the last one said ${last.code}: ${last.message}`
  const alone = !expectsPeers(parts)
  // A full node has a state to save, so `kairos recover` advises it.
  const rejoin = parts.membership.self.role === 'full' ? '' : (REJOIN.get(last?.code) ?? '')
  return finding(
    'peers',
    count > 0 || alone,
    count > 0
      ? `${counted(count, 'peer', 'peers')} connected`
      : alone
        ? 'a mesh of one'
        : `no peer is connected${refusal}`,
    suggest`check that a member is running and that network.bootstrap has its address; ${connectTo({ on: 'fellow' })} shows why a connection fails${rejoin}${IS_MAC ? `. ${LOCAL_NETWORK}` : ''}`,
  )
}

function keys(parts: Parts): Finding {
  const twins = twinTexts(parts)
  return twins.length === 0
    ? good('keys', 'no key is used by two machines')
    : diagnosed(bad('keys', twins.join('; '), 'stop the machine that is the copy'))
}

async function store({ paths }: Parts): Promise<Finding> {
  const writable = await access(paths.data, constants.W_OK).then(
    () => true,
    () => false,
  )
  return finding(
    'store',
    writable,
    `${paths.data} is ${writable ? '' : 'not '}writable`,
    'set storage.path to a directory that this user may write',
  )
}

async function quota({ content }: Parts): Promise<Finding> {
  const { usedBytes, quotaBytes } = await content.usage()
  const shareOf = (bytes: number): number => (bytes === 0 ? 0 : bytes / quotaBytes)
  const used = `${Math.round(shareOf(usedBytes) * 100)} % of the block quota is used`
  if (shareOf(usedBytes) < QUOTA_WARNING) return good('quota', used)
  // Writers remove unpinned blocks, and epochs that have a budget, when they need the room.
  const { uses } = await content.repo.stat()
  const held = uses === undefined ? usedBytes : uses.pinBytes + (uses.epochBudgetBytes === null ? uses.epochBytes : 0)
  return finding(
    'quota',
    shareOf(held) < QUOTA_WARNING,
    `${used}, and pins hold ${Math.round(shareOf(held) * 100)} %`,
    suggest`to raise content.quota_bytes, ${configure('content.quota_bytes', 'BYTES')}; or unpin something; ${kairos('repo stat')} shows what takes the space`,
  )
}

function signal({ coherence }: Parts): Finding {
  const { state, error, badSamples } = coherence.signal
  const { reason } = coherence.dropped
  if (state === 'running' && reason !== undefined)
    return warning('signal', reason, suggest`set the sensor's clock, or ${configure('signal.times', 'count')}`)
  if (coherence.isStalled)
    return lasting(
      warning('signal', 'stalled: the source sends no samples', 'check the sensor and its connection'),
      AT_THE_SENSOR,
    )
  const texts = {
    none: 'no signal feeds the chain',
    running: 'the signal runs',
    ended: 'the signal has ended',
    failed: error?.message ?? '',
  }
  const bad = badSamples > 0 ? `, ${badSamples} samples could not be read` : ''
  return finding(
    'signal',
    state !== 'failed',
    `${texts[state]}${bad}`,
    phrase(`${error?.hint ?? 'mend the source that signal.path or stdin names'}; then start the node again`, RESTART),
  )
}

/** Only a signal that feeds the chain makes a node report, so operators that do not have it are not missed. */
export function reporting({ pool, membership, chain, coherence }: Parts): Finding {
  const { operators } = chain.state
  const { weightReporting } = pool.global()
  const message = `${Math.round(weightReporting * 100)} % of the weight reports`
  if (membership.genesis.operators.length < 2 || weightReporting >= 2 / 3) return good('reports', message)
  const heard = new Set(pool.rows().flatMap(({ role, cell }) => (role === 'full' ? [cell] : [])))
  for (const { cell } of pool.summaries.cells()) heard.add(cell)
  if (coherence.signal.state !== 'none' && membership.self.role === 'full') heard.add(membership.self.cell)
  const measuring = operators.filter(({ cell, sites = [] }) => sites.length > 0 || heard.has(cell))
  if (measuring.length === 0) return good('reports', 'no operator feeds the chain with a signal, so none reports')
  const weightOf = (some: typeof operators): number => some.reduce((sum, { weight }) => sum + weight, 0)
  if (3 * weightOf(measuring) < 2 * weightOf(operators)) {
    const others = operators.filter((operator) => !measuring.includes(operator)).map(({ cell }) => cell)
    return warning(
      'reports',
      message,
      suggest`a decision needs at least 67 %: run ${command('signal add', ['NAME', 'SOURCE', '--rhythm', 'FREQUENCY', '--chain'], { on: 'cells', names: others, if: 'chosen' })} with a source such as --push and the rhythm of the mesh, or set signal.source at ${someOf(others)}`,
    )
  }
  return bad(
    'reports',
    message,
    `a decision needs at least 67 %: find the stale nodes with ${kairos('coherence', '')}, and start them`,
  )
}
