import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { elsewhere, kairos, RECOVER, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf, orUndefined } from '../../../protocols/shared/errors.ts'
import { memberId } from '../../../protocols/shared/peer-id.ts'
import type { Diagnosis, RunningFeature } from '../../base/host/feature.ts'
import { warning } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { servePeer } from '../../base/http/peer-route.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { serve } from '../../base/http/serve.ts'
import { openNodeKey } from '../../base/sealing/node-key.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import { callNode } from '../../mesh/calls/index.ts'
import { isAway } from '../../mesh/cell/index.ts'
import { findOwnWords, listRequests, wordsOf } from '../../mesh/chain/index.ts'
import { parsedAddress } from '../../mesh/network/index.ts'
import { termsOf } from './diagnose-chain.ts'
import { adviseOnExport, describeExport } from './diagnose-history.ts'
import { revokedKey } from './diagnose-trust.ts'
import { adviseByPlan } from './doctor.ts'
import { Exports } from './exports/exports.ts'
import { formerKeyFile } from './exports/files.ts'
import { findForgottenOperator, gatherFacts } from './facts.ts'
import { lineOf, readLine } from './line.ts'
import { readRequest } from './peer-routes.ts'
import { fetchRequest, showFacts, takeStep, trustKey } from './routes.ts'

const DIAL_TIMEOUT_MS = 10_000
const STATUS_TIMEOUT_MS = 3_000
const POLL_MS = 100
const EXPORT_RETRY_MS = 1_000

export function create(node: NodeContext): RunningFeature<Diagnosis> {
  const exports = new Exports(node)
  if (node.cell !== undefined) node.content.local.listExpected(() => exports.listRoots())
  const steps = {
    keep: async () => node.cell?.generations.overrule(),
    import: (asker: Asker) => exports.import(asker),
    discard: () => exports.discard(),
    folders: ({ signal }: Asker) => giveFoldersNewKey(node, signal),
    forget: () => forget(node),
  }
  let isSettled = false
  const settle = async (signal: AbortSignal) => void (isSettled = await exports.settle(signal))
  const lookAround = async () => gatherFacts(node, await exports.describe())
  return {
    provides: { advise: async () => adviseByPlan(await lookAround()) },
    tasks: [{ name: 'export a yielded history', everyMs: EXPORT_RETRY_MS, isNeeded: () => !isSettled, run: settle }],
    async start() {
      for (const { peerId, addresses } of node.membership.verifier.carried.all)
        await keepDialling(node, peerId, addresses)
    },
    handlers: [
      serve(showFacts, lookAround),
      serve(fetchRequest, async ({ params, signal }) => ({ line: await fetchLine(node, params.words, signal) })),
      servePeer(readRequest, async () => {
        const facts = findOwnWords(node) === undefined ? undefined : await lookAround()
        return facts ? lineOf(facts.meshId, termsOf(facts, facts.chain.underWay?.without ?? [])) : null
      }),
      serve(trustKey, ({ params }) => trust(node, params)),
      serve(takeStep, async ({ params, asker }) => ({ notes: (await steps[params.step](asker)) ?? [] })),
    ],
    checks: async () => [
      ...(await exports.describe()).exports.map((one) => warning('export', describeExport(one), adviseOnExport(one))),
      ...((await findForgottenOperator(node)) === null
        ? []
        : [warning('accepted line', 'this node’s chain lacks the sender’s cell', suggest`run ${RECOVER}`)]),
      ...(existsSync(formerKeyFile(node.paths))
        ? [warning('former key', 'some folders still have the former key of this node', suggest`run ${RECOVER}`)]
        : []),
    ],
  }
}

/** The words cover all that a line asks for, so the sender cannot change its terms after its owner has told them. */
async function fetchLine(node: NodeContext, words: string, signal: AbortSignal): Promise<string> {
  const { meshId } = node.membership
  for (const { peerId, cell } of listRequests(node).filter((one) => one.words === words)) {
    const line = await callNode(node, peerId, readRequest, {}, { signal }).catch(() => null)
    const terms = line === null ? undefined : orUndefined(() => readLine(meshId, line))
    const isPlain = terms?.cell === cell && !terms.found && !terms.only && (terms.contact?.key ?? peerId) === peerId
    if (isPlain && (await wordsOf(meshId, terms)) === words) return line!
  }
  throw new CodedError('E_RECOVERY_REFUSED', `no connected operator asks for anything with the words ${words}`, {
    hint: suggest`${kairos('status')} shows the open requests; if the other node cannot connect, accept the whole line that ${elsewhere('recover')} prints there`,
  })
}

async function trust(node: NodeContext, { peer, cell, addresses, checkpoint, isBrief }: ParamsOf<typeof trustKey>) {
  const { membership, network } = node
  const peerId = readPeerId(peer)
  if (membership.isRevoked(peerId, cell)) throw revokedKey(peerId)
  await membership.verifier.carry({ peerId, cell, addresses, ...(checkpoint && { checkpoint }) }, isBrief)
  await keepDialling(node, peerId, addresses)
  // The next diagnosis reports a sender that is away or refuses.
  await network.connect(peerId, AbortSignal.timeout(DIAL_TIMEOUT_MS)).catch(() => undefined)
  // Only its status shows that the sender has admitted this node too.
  const deadline = performance.now() + STATUS_TIMEOUT_MS
  while (!isAway(node, peerId) && !network.status(peerId) && performance.now() < deadline) await delay(POLL_MS)
  return { notes: [] }
}

function readPeerId(text: string): string {
  try {
    return memberId(text).toString()
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', 'the line names no valid key', { hint: 'ask for the line again', cause })
  }
}

async function keepDialling({ network }: NodeContext, peerId: string, addresses: readonly string[]): Promise<void> {
  const multiaddrs = addresses.flatMap((address) => parsedAddress(address) ?? [])
  await network.libp2p.peerStore.merge(memberId(peerId), { multiaddrs })
  network.spoke(memberId(peerId))
}

/** A folder whose blocks are missing must not hold up the recovery of the chain. */
async function giveFoldersNewKey(node: NodeContext, signal: AbortSignal): Promise<string[]> {
  const file = formerKeyFile(node.paths)
  try {
    await (await loadRescue()).replaceFormerKey?.(node, await openNodeKey(file), signal)
  } catch (error) {
    return [`A folder still has the former key: ${messageOf(error)}.`]
  }
  await rm(file)
  return []
}

async function forget({ membership, network, paths }: NodeContext): Promise<void> {
  const { carried } = membership.verifier
  const keys = carried.all
  await carried.drop(() => true)
  for (const { peerId } of keys) await network.libp2p.hangUp(memberId(peerId))
  await rm(formerKeyFile(paths), { force: true })
}
