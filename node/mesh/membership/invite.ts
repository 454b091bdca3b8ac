import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr, type Multiaddr } from '@multiformats/multiaddr'
import { grantees, seats } from '../../../consensus/cell-state/index.ts'
import {
  brokenBy,
  MAX_ADDRESS_CHARS,
  MAX_TICKET_ADDRESSES,
  optionalLimit,
  parseTicket,
  routesOf,
  type Admission,
  type Grant,
  type Member,
  type Right,
} from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Finding } from '../../base/host/findings.ts'
import type { Parts } from '../../base/host/node-context.ts'
import {
  componentsOf,
  divideByNetwork,
  hostOf,
  isRelayed,
  readInterfaces,
  scopeOf,
  withoutPeer,
} from '../network/index.ts'
import { addressAdvice, findingOf } from './address-advice.ts'
import { requireProofOfFound } from './found-proof.ts'
import { parseLimit } from './limits.ts'
import { isFellow } from './of-cell.ts'
import { lineageAbove } from './lineage.ts'
import type { InviteDocument, InviteRequest } from './routes.ts'
import { chooseRoutes, MAX_HELPERS, mixFamilies, takeTurns, type Helper, type RouteChoice } from './ticket-routes.ts'
import { countUsesLeft, ticketId } from './tickets/open-tickets.ts'

type Inviter = Pick<Parts, 'membership' | 'network' | 'config' | 'cellState' | 'chain' | 'clock'>

/** Signs a ticket with the addresses at which it can be redeemed now, and warns if few machines can use them. */
export async function invite(
  node: Inviter,
  { through, allow: words, ...request }: InviteRequest,
): Promise<InviteDocument> {
  const { self } = node.membership
  const { role, cell = self.cell, rights = [] } = request
  const limit = optionalLimit({ allow: parseLimit(role, words) })
  const isOwnFull = isFellow(self, { role, cell })
  if (request.sleeps) requireSleepers(node, isOwnFull)
  const { addresses, scope } =
    through === undefined ? await currentRoutes(node, { role, cell, rights }) : routeThrough(node, through)
  const document = await node.membership.invite({
    ...request,
    ...limit,
    addresses,
    checkpoint: await checkpointFor(node),
  })
  if (cell !== self.cell && !node.membership.hasChainFor({ role, cell, rights })) requireFound(node, document.ticket)
  const advice = addressAdvice(scope, node.config.network, true)
  const [ticket, now] = [parseTicket(document.ticket), node.clock.now()]
  await node.membership.issued.add(ticket, now, (one) => countUsesLeft(node.cellState!.tree, one, now) > 0)
  const leftOut = through === undefined ? findLeftOut(node, ticket.addresses) : []
  return {
    ...document,
    id: ticketId(ticket.nonce),
    addresses: routesOf(ticket),
    ...(scope === 'lan' && { lanOnly: true }),
    ...(leftOut.length > 0 && { leftOut }),
    ...(request.sleeps ? { sleeps: true } : isOwnFull && twoVotersAdvice(node, document.uses)),
    ...(advice === undefined ? {} : { warning: advice }),
  }
}

/** Lists the addresses at which other machines could dial this node, and whose hosts the ticket does not name. */
function findLeftOut({ network, config }: Inviter, entries: readonly string[]): NonNullable<InviteDocument['leftOut']> {
  const { announce } = config.network
  const own =
    announce.length > 0
      ? announce.map((address) => multiaddr(address))
      : componentsOf(network.libp2p).transportManager.getAddrs()
  const hostIn = (address: Multiaddr): string => hostOf(address) ?? address.getComponents()[0]?.value ?? ''
  const [named, interfaces] = [new Set(entries.map((entry) => hostIn(multiaddr(entry)))), readInterfaces()]
  return own
    .filter((address) => !isRelayed(address) && scopeOf(address) !== 'machine' && !named.has(hostIn(address)))
    .map((address) => ({ address: address.toString(), interface: interfaces.get(hostIn(address))?.name ?? null }))
}

function requireFound({ membership: { genesis, self, verifier }, chain: { state } }: Inviter, ticket: string): void {
  const { chain } = parseTicket(ticket)
  const lineage = verifier.roster === undefined ? [] : lineageAbove(genesis, chain, verifier.roster)
  requireProofOfFound({ genesis, self, links: [...lineage, ...chain], state })
}

/** The operator has chosen the public port for those who are invited, so its address needs no advice. */
function routeThrough({ membership }: Inviter, address: string): RouteChoice {
  const own = `/p2p/${membership.self.peerId}`
  return {
    addresses: [address.endsWith(own) ? address.slice(0, -own.length) : `${address}/p2p-circuit`],
    scope: 'internet',
  }
}

function requireSleepers({ cellState }: Inviter, isOwnFull: boolean): void {
  if (!isOwnFull || cellState === undefined)
    throw new CodedError(
      'E_INVALID_INPUT',
      '--sleeps applies only when a full node invites a full node into its own cell',
      {
        hint: 'leave out --sleeps: nodes of other roles have no vote anyway, and a new cell needs a node that is always on',
      },
    )
}

function twoVotersAdvice({ cellState }: Inviter, uses: number): Pick<InviteDocument, 'twoVoters'> {
  // A founder is a voter before the state lists it.
  const voters = cellState && Math.max(1, seats(cellState.tree).filter(({ sleeps }) => !sleeps).length)
  if (voters === undefined || voters + uses !== 2) return {}
  const message = 'the new node will be the second of two voters, so the cell stops whenever either of them is off'
  const remedy = `for a machine that is not always on, use ${kairos('invite --sleeps')}; otherwise plan a third full node`
  return { twoVoters: { message, remedy } }
}

/** The genesis of a young, unbroken chain serves as well as a checkpoint, and keeps the ticket short. */
async function checkpointFor({ chain, membership }: Inviter): Promise<string | undefined> {
  const { time, height, policy, recovery } = chain.state
  const isYoung = time - membership.genesis.created < policy.trustingMs / 4
  const isWhole = recovery === undefined && (chain.keep === 0 || height <= chain.keep)
  return isYoung && isWhole ? undefined : chain.trust.checkpoint()
}

/** The check of `kairos doctor`: from where can other nodes reach this one, directly or through a member? */
export async function checkAddresses(node: Inviter): Promise<Finding> {
  const { scope } = await currentRoutes(node, { role: 'full', cell: node.membership.self.cell, rights: [] })
  const isPublicNear = node.network.libp2p
    .getPeers()
    .some((peer) => node.network.link(peer.toString())?.reachability === 'public')
  return findingOf(addressAdvice(isPublicNear ? 'internet' : scope, node.config.network, true))
}

async function currentRoutes(node: Inviter, grant: Grant): Promise<RouteChoice> {
  const { network, membership } = node
  const announced = network.addresses().map((address) => multiaddr(address))
  const relays = new Set(announced.filter(isRelayed).map(firstPeerOf))
  const granted = node.cellState === undefined ? [] : grantees(node.cellState.tree)
  const kindOf = (member: Member): Helper['kind'] | undefined => {
    const isOwnFull = isFellow(membership.self, member)
    const rights: Right[] = granted.includes(member.peerId) ? [...member.rights, 'issue'] : member.rights
    if (isOwnFull && brokenBy(membership.genesis, { ...member, rights }, grant) === undefined) return 'redeemer'
    return isOwnFull || member.role === 'relay' || relays.has(member.peerId) ? 'relay' : undefined
  }
  const candidates = network.libp2p
    .getPeers()
    .flatMap((peer) => membership.member(peer) ?? [])
    .map((member) => ({ peerId: member.peerId, kind: kindOf(member), link: network.link(member.peerId) }))
    .toSorted((a, b) => (a.link?.roundTripMs ?? Number.MAX_VALUE) - (b.link?.roundTripMs ?? Number.MAX_VALUE))
    // Members that were found reachable come first, and of those the redeemers, because they work without the issuer.
    .toSorted((a, b) => Number(b.kind === 'redeemer') - Number(a.kind === 'redeemer'))
    .toSorted((a, b) => Number(b.link?.reachability === 'public') - Number(a.link?.reachability === 'public'))
  const helpers: Helper[] = []
  for (const { peerId, kind, link } of candidates) {
    if (kind === undefined || (kind === 'relay' && link?.kind === 'relayed')) continue
    helpers.push({ peerId, kind, addresses: await addressesOf(node, peerId) })
  }
  // An operator who announces addresses has chosen their order.
  const { first, spare } = divideByNetwork(
    announced,
    node.config.network.announce.length > 0 ? new Map() : readInterfaces(),
  )
  return chooseRoutes(directOnes(first), network.reachability, helpers, directOnes(spare))
}

export async function hintsFor(node: Inviter, joiner: string): Promise<NonNullable<Admission['hints']>> {
  const { omega, coherence_threshold: threshold } = node.config.kairos
  return { addresses: await otherAddresses(node, joiner), omega, threshold }
}

/** The addresses with which a new node finds the mesh when its inviter is away. This cell's full nodes come first. */
async function otherAddresses(node: Inviter, joiner: string): Promise<string[]> {
  const { network, membership } = node
  const rank = ({ role, cell }: Member): number => Number(cell !== membership.self.cell) + 2 * Number(role !== 'full')
  const members = network.libp2p
    .getPeers()
    .flatMap((peer) => membership.member(peer) ?? [])
    .filter(({ peerId, role }) => peerId !== joiner && (role === 'full' || role === 'relay'))
    .toSorted((a, b) => rank(a) - rank(b))
  const lists: string[][] = []
  for (const { peerId } of members) {
    const usable = mixFamilies(await addressesOf(node, peerId))
      .map((address) => `${address}/p2p/${peerId}`)
      .filter(({ length }) => length <= MAX_ADDRESS_CHARS)
    if (usable.length > 0 && lists.push(usable) === MAX_HELPERS) break
  }
  return takeTurns(lists).slice(0, MAX_TICKET_ADDRESSES)
}

/** @returns the addresses at which this node has dialled the member, then those that it announces unless it is hidden */
async function addressesOf({ network }: Inviter, peerId: string): Promise<string[]> {
  const peer = peerIdFromString(peerId)
  const link = network.link(peerId)
  if (link?.reachability === 'hidden') return []
  const outbound = network.libp2p.getConnections(peer).filter(({ direction }) => direction === 'outbound')
  const dialled = link?.kind === 'direct' ? outbound.map(({ remoteAddr }) => remoteAddr) : []
  const stored = await network.libp2p.peerStore.get(peer).catch(() => undefined)
  const announced = (stored?.addresses ?? []).map((address) => address.multiaddr)
  // Only the member knows its interfaces, but Docker and Podman give their bridges these addresses.
  const isBridge = (address: Multiaddr) =>
    Number(/^(172\.(1[7-9]|2\d|3[01])|10\.8[89])\.0\.1$/.test(hostOf(address) ?? ''))
  return directOnes([...dialled, ...announced.toSorted((a, b) => isBridge(a) - isBridge(b))])
}

function directOnes(addresses: Multiaddr[]): string[] {
  return addresses.filter((address) => !isRelayed(address)).map((address) => withoutPeer(address).toString())
}

function firstPeerOf(address: Multiaddr): string | undefined {
  return address.getComponents().find(({ name }) => name === 'p2p')?.value
}
