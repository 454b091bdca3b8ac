/** Finds and verifies the versions that hosts keep for a recovery key, and reads their blocks. */
import type { PeerId } from '@libp2p/interface'
import { query } from '../../../../../protocols/query/index.ts'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { callNode } from '../../../../mesh/calls/index.ts'
import { fullNodesOf, hasLeftMesh, knownCells } from '../../../../mesh/membership/index.ts'
import { hosting } from '../../hosting/index.ts'
import type { Identity } from '../../../../base/age/age-keys.ts'
import {
  bindingOf,
  newestFirst,
  peerIdOfKey,
  proveKey,
  readVersion,
  signingKeyOf,
  type Get,
  type Version,
} from '../format/index.ts'
import { hostedRow, type HostedRow } from '../home/hosted.ts'
import { openForRecovery } from '../home/recovery-route.ts'
import { orphansOf } from '../home/restored.ts'
import type { Device } from './vault.ts'

const CONNECTING_MS = 15_000
const ANSWER_MS = 60_000
const ORPHAN_BLOCK_MS = 10_000
const MAX_ROWS = 64
const NODES_OF_CELL = 3
const CELLS_AT_ONCE = 16

export interface Offer extends Omit<HostedRow, 'state'> {
  /** A `head` is a version that the host has confirmed as the newest at the time `at`. */
  state: HostedRow['state'] | 'head'
  host: string
  at?: number
}
export type Verified = Offer & { at: number; verified: Version }

export interface Search {
  /** The verified versions, newest first. */
  valid: Verified[]
  /** The versions that hosts know of and cannot give. */
  lacking: Offer[]
  /** The cells that answered only with their confirmed heads, because the search of their other versions failed. */
  unsearched: string[]
  warnings: string[]
}

const connectedOf = (node: NodeContext, cell: string): PeerId[] =>
  fullNodesOf(node, cell).filter((peer) => node.network.libp2p.getConnections(peer).length > 0)

/** The mesh is searched long for each block that is missing. After the first, only the hosts are asked, while they are connected. */
export function hostBlocks(node: NodeContext, hosts: readonly string[], signal: AbortSignal): Get {
  const { content, membership } = node
  const peers = (): string[] => hosts.flatMap((host) => connectedOf(node, host).map(String))
  const areConnected = (): boolean =>
    hosts.every((host) => host === membership.self.cell || connectedOf(node, host).length > 0)
  const missed = new AbortController()
  const untilMissed = anySignal([signal, missed.signal])
  const fetch = content.fetch([], {
    members: peers(),
    onProblem: ({ code }) => code === 'no_providers' && missed.abort(),
  })
  return async (cid) => {
    try {
      return await fetch(cid, untilMissed)
    } catch (error) {
      if (signal.aborted || !missed.signal.aborted) throw error
    }
    let isHere = await content.has(cid)
    for (const peerId of peers()) isHere ||= await content.isHeldBy(peerId, cid, signal)
    if (isHere || !areConnected()) return fetch(cid, signal)
    throw new CodedError('E_CONTENT_NOT_FOUND', 'no host that answers has all of it')
  }
}

/** @returns undefined if no node of the cell answers the query */
async function askCell({ node, home }: Device, host: string, keys: string[], signal: AbortSignal) {
  if (host === node.membership.self.cell && node.cellState !== undefined) return home.hosted(keys, signal)
  const ask = async (peer: PeerId): Promise<HostedRow[]> => {
    const request = { what: 'hosted-folders', params: { key: keys[0]!, further: keys[1]! } }
    const rows: HostedRow[] = []
    for await (const row of query(node.network.libp2p, peer, request, { signal, timeoutMs: ANSWER_MS }))
      if (rows.push(hostedRow.parse(row)) === MAX_ROWS) break
    return rows
  }
  const asked = await Promise.allSettled(connectedOf(node, host).slice(0, NODES_OF_CELL).map(ask))
  const answers = asked.filter((one) => one.status === 'fulfilled')
  return answers.length === 0 ? undefined : answers.flatMap(({ value }) => value)
}

/** A host serves a folder to a new cell only after this. A node that fails is reported when its blocks are missed. */
async function showKey(node: NodeContext, cell: string, key: Identity, signal: AbortSignal): Promise<void> {
  const asker = node.membership.self.peerId
  const show = async (peer: PeerId): Promise<null> =>
    callNode(node, peer, openForRecovery, await proveKey(key, { asker, host: `${peer}` }), { signal })
  if (cell !== node.membership.self.cell) await Promise.allSettled(connectedOf(node, cell).map(show))
}

/** A cell that has lost all owners of a folder keeps it as a host does, for the recovery key alone. */
async function orphansFor(
  node: NodeContext,
  locator: Uint8Array,
  further: string,
  signal: AbortSignal,
): Promise<Offer[]> {
  const { cell } = node.membership.self
  // Not every member holds a copy, and the content may be lost altogether.
  const get: Get = async (cid) =>
    (await node.content.stored(cid)) ??
    hostBlocks(node, [cell], anySignal([signal, AbortSignal.timeout(ORPHAN_BLOCK_MS)]))(cid)
  const offers: Offer[] = []
  for (const { version, at } of orphansOf(node)) {
    const read = await readVersion(get, version).catch(() => undefined)
    if (read === undefined) continue
    const { recoveryKey, issued } = read.access
    if (Buffer.compare(recoveryKey, locator) === 0 || issued.some(({ peerId }) => peerId === further))
      offers.push({ state: 'head', host: cell, cell, version, sequence: read.sequence, at })
  }
  return offers
}

/** A new machine may not have reached the host yet, so the question is repeated while some cell is silent. */
async function offersFor(
  device: Device,
  locator: Uint8Array,
  further: string,
  deadlineMs: number,
  signal: AbortSignal,
) {
  const service = await device.node.load(hosting)
  const turns = new Semaphore(CELLS_AT_ONCE)
  for (; ; await sleep(1500, signal)) {
    const { heads, silent } = await service.find(locator, signal)
    const offers = heads.map((head): Offer => ({ ...head, state: 'head' }))
    offers.push(...(await orphansFor(device.node, locator, further, signal)))
    const unsearched: string[] = []
    const ask = async (host: string): Promise<void> => {
      const rows = await askCell(device, host, [locator.toHex(), further], signal)
      if (rows === undefined) unsearched.push(host)
      for (const row of rows ?? [])
        if (!offers.some((one) => one.host === host && one.version === row.version)) offers.push({ ...row, host })
    }
    const answering = knownCells(device.node).filter(
      (cell) => !silent.includes(cell) && !hasLeftMesh(device.node, cell),
    )
    await Promise.all(answering.map((cell) => turns.run(() => ask(cell))))
    if (offers.length > 0 || silent.length === 0 || performance.now() > deadlineMs)
      return { offers, silent, unsearched }
  }
}

async function searchUnder(
  device: Device,
  key: Identity,
  locator: Uint8Array,
  deadlineMs: number,
  signal: AbortSignal,
): Promise<Search> {
  const [own, further] = [(await signingKeyOf(key)).publicKey.raw, peerIdOfKey(key)]
  const { offers, silent, unsearched } = await offersFor(device, locator, further, deadlineMs, signal)
  await Promise.all([...new Set(offers.map(({ host }) => host))].map((host) => showKey(device.node, host, key, signal)))
  const warnings = new Set(silent.map((cell) => `The cell ${cell} did not answer. It may hold a newer version.`))
  const lacking = offers.filter(({ state }) => state === 'lacking')
  const verify = async (offer: Offer): Promise<Verified[]> => {
    try {
      const verified = await readVersion(hostBlocks(device.node, [offer.host], signal), offer.version)
      return [{ at: verified.at, ...offer, verified }]
    } catch (error) {
      if (offer.state === 'lacking') return []
      lacking.push(offer)
      warnings.add(`The host ${offer.host} offered a version that cannot be used: ${messageOf(error)}.`)
      return []
    }
  }
  const read = (await Promise.all(offers.map(verify))).flat()
  signal.throwIfAborted()
  const id = read.find(
    ({ verified }) =>
      Buffer.compare(verified.access.recoveryKey, own) === 0 ||
      verified.access.issued.some(
        ({ peerId, binding }) => peerId === further && binding === bindingOf(key, verified.id),
      ),
  )?.verified.id
  for (const { host, verified } of read)
    if (verified.id !== id) warnings.add(`The host ${host} offered a version that this key does not open.`)
  const valid = read.filter(({ verified }) => verified.id === id).sort((a, b) => newestFirst(a.verified, b.verified))
  return { valid, lacking, unsearched, warnings: [...warnings] }
}

/** Returns what the hosts have for the first of the keys that finds a folder. */
export async function searchHosts(
  device: Device,
  keys: Identity[],
  signal: AbortSignal,
): Promise<Search & { key: Identity }> {
  const deadlineMs = performance.now() + CONNECTING_MS
  let found: Search | undefined
  for (const key of keys) {
    const locator = (await signingKeyOf(key)).publicKey.raw
    found = await searchUnder(device, key, locator, deadlineMs, signal)
    const first = found.valid[0]?.verified.access.recoveryKey
    if (first === undefined) continue
    // Hosts keep their heads under the first key, which a further key has only now revealed.
    if (Buffer.compare(first, locator) !== 0) found = await searchUnder(device, key, first, deadlineMs, signal)
    if (found.valid.some(({ state }) => state !== 'lacking')) return { ...found, key }
  }
  const doubts = found!.unsearched.map((cell) => `The cell ${cell} could not be searched fully; try again in a minute.`)
  const advice = `check that this is the right key, and that ${kairos('peers', '"')} lists a node of the host.`
  throw new CodedError('E_FOLDER_KEY', 'no host that answered keeps a folder for this key', {
    hint: [advice, ...found!.warnings, ...doubts].join(' '),
  })
}
