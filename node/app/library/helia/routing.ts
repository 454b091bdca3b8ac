import type { ContentRouting, PeerInfo, PeerRouting, RoutingOptions } from '@libp2p/interface'
import { peerIdFromCID } from '@libp2p/peer-id'
import type { Peer, Router } from '@helia/interface'
import { sha256 } from 'multiformats/hashes/sha2'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { requireRight } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ROLES } from '../../../base/host/roles.ts'
import { ipnsRecords } from '../../../files/names/ipns/record.ts'
import { DHT_RULES } from '../../../mesh/network/limit-rules.ts'
import { nameError, NEVER, unsupported } from './refusal.ts'

export type MeshRouting = ContentRouting & PeerRouting

const ROUTER = 'libp2p-router'
const LOOKUP_MS = 30_000
/** Without another server, the DHT tells what this node stores and then waits for one. */
const ALONE_MS = 1_000

export function reachesDhtServer({ network, membership }: NodeContext): boolean {
  return network.libp2p.getPeers().some((peer) => ROLES[membership.member(peer)?.role ?? 'light'].dht === 'server')
}

/** @throws {CodedError} where the DHT would drop a message of this type in silence */
export function requireDht(node: NodeContext, type: string, { signal, useNetwork }: RoutingOptions = {}): void {
  const { allow, role } = node.membership.self
  signal?.throwIfAborted()
  if (node.network.libp2p.status !== 'started') throw new CodedError('E_STOPPING', 'the node has stopped')
  requireRight(allow, DHT_RULES[type]!)
  if (useNetwork === false) unsupported('make this call without the network', 'leave out `useNetwork`')
  if (ROLES[role].dht !== 'server' && !reachesDhtServer(node)) throw unreachable()
}

/** The DHT of the mesh. Unlike libp2p's routing, each call ends, and fails if no node takes what it sends. */
export function createRouting(node: NodeContext): MeshRouting {
  const { network, membership, content } = node
  const { libp2p, records } = network
  const limitTime = (options: RoutingOptions = {}): RoutingOptions & { signal: AbortSignal } => {
    const timeout = AbortSignal.timeout(reachesDhtServer(node) ? LOOKUP_MS : ALONE_MS)
    return { ...options, signal: anySignal([options.signal ?? NEVER, timeout]) }
  }

  return {
    async put(key, value, options) {
      requireDht(node, 'PUT_VALUE', options)
      const [known, rank] = [await findNewest(node, key, options), await rankRecord(key, value)]
      if (known !== undefined && known.rank > rank)
        throw new CodedError('E_IPNS_OLD', 'the mesh has a newer record of this name', {
          hint: 'publish it with a higher sequence number',
        })
      const isLocal = !reachesDhtServer(node)
      const takers = await records.put(key, value, options?.signal ?? NEVER, { isLocal })
      if (takers === 0 && !(isLocal && ROLES[membership.self.role].dht === 'server')) throw unreachable()
    },
    async get(key, options) {
      if (options?.useNetwork !== false) requireDht(node, 'GET_VALUE', options)
      const newest = await findNewest(node, key, options)
      if (newest !== undefined) return newest.value
      throw nameError('NotFoundError', new CodedError('E_IPNS_UNKNOWN', 'no node has a valid record of this name'))
    },
    async provide(cid, options) {
      requireDht(node, 'ADD_PROVIDER', options)
      if (cid.multihash.code !== sha256.code) unsupported(`announce ${cid}`, 'the DHT takes only the hash sha2-256')
      if (!(await content.has(cid))) unsupported(`announce ${cid}, which it does not store`, 'put the block first')
      if (reachesDhtServer(node)) return libp2p.contentRouting.provide(cid, limitTime(options))
      // The only server keeps the record itself, and passes it on when another one connects.
      await records.keepProvided(cid)
      network.provide(cid)
    },
    cancelReprovide: (cid, options) => libp2p.contentRouting.cancelReprovide(cid, options),
    async *findProviders(cid, options) {
      requireDht(node, 'GET_PROVIDERS', options)
      const limited = limitTime(options)
      try {
        yield* libp2p.contentRouting.findProviders(cid, limited)
      } catch (error) {
        if (!limited.signal.aborted || options?.signal?.aborted === true) throw error
      }
    },
    async findPeer(id, options) {
      if (options?.useNetwork !== false && libp2p.getConnections(id).length === 0)
        return libp2p.peerRouting.findPeer(id, limitTime(options))
      return libp2p.peerStore.getInfo(id, options)
    },
    async *getClosestPeers(key, options) {
      requireDht(node, 'FIND_NODE', options)
      if (reachesDhtServer(node)) yield* libp2p.peerRouting.getClosestPeers(key, limitTime(options))
    },
  }
}

/** Helia names peers by CIDs, where libp2p has peer ids. */
export function toHeliaRouter(routing: MeshRouting): Router {
  const toPeer = ({ id, multiaddrs }: PeerInfo): Peer => ({ id: id.toCID(), multiaddrs, router: ROUTER })
  return {
    ...routing,
    name: ROUTER,
    get: async (key, options) => Uint8Array.from(await routing.get(key, options)),
    findPeer: async (id, options) => toPeer(await routing.findPeer(peerIdFromCID(id), options)),
    async *findProviders(cid, options) {
      for await (const peer of routing.findProviders(cid, options)) yield { ...toPeer(peer), fallback: false }
    },
    async *getClosestPeers(key, options) {
      for await (const peer of routing.getClosestPeers(key, options)) yield toPeer(peer)
    },
  }
}

async function findNewest(node: NodeContext, key: Uint8Array, { signal = NEVER, useNetwork }: RoutingOptions = {}) {
  if (!Buffer.from(key).toString('latin1').startsWith('/ipns/'))
    unsupported('route records other than those of IPNS', 'use `helia.datastore`, or the keys of the cell')
  let newest: { value: Uint8Array; rank: bigint } | undefined
  for (const value of await node.network.records.get(key, signal, {
    isLocal: useNetwork === false || !reachesDhtServer(node),
  })) {
    const rank = await rankRecord(key, value).catch(() => -1n)
    if (rank > (newest?.rank ?? -1n)) newest = { value, rank }
  }
  return newest
}

async function rankRecord(key: Uint8Array, value: Uint8Array): Promise<bigint> {
  try {
    await ipnsRecords.validate(key, value)
    return await ipnsRecords.sequence(value)
  } catch (cause) {
    throw new CodedError('E_IPNS_RECORD', `this is not a valid record of the name: ${messageOf(cause)}`, { cause })
  }
}

function unreachable(): CodedError {
  return new CodedError('E_PEER_UNREACHABLE', 'no node that serves the DHT of the mesh has taken the request', {
    hint: `${kairos('peers')} shows whether a full node is connected`,
  })
}
