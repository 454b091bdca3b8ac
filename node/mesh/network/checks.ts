import { suggest, configure } from '../../../protocols/shared/advice.ts'
import { someOf } from '../../base/cli/text.ts'
import { advice, bad, good, warning, type Finding } from '../../base/host/findings.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { connectionLimit, MOST_CONNECTIONS } from './connections/capacity.ts'
import type { ReachSummary } from './schemas.ts'
import { linksText, reachText } from './text.ts'
import type { PortMappingState } from './types.ts'

/** The share of the connections from which `doctor` warns. */
const CROWDED = 0.9
const OPEN_A_PORT = suggest`forward the TCP port of network.listen on the router, or ${configure('network.upnp', 'true')}`

export async function checkNetwork({ network, config }: Pick<Parts, 'network' | 'config'>): Promise<Finding[]> {
  const summary = network.reachSummary()
  const peers = await network.peers()
  const relayed = peers.filter(({ link }) => link === 'relayed').map(({ name }) => name)
  const wantsRelay = config.network.relay.enabled !== false && peers.some(({ connected }) => connected)
  const mapping = network.portMapping
  const most = connectionLimit({ maxConnections: config.network.max_connections }, network.isLarge)
  return [
    ...missing(await network.missingAddresses()),
    reach(summary, wantsRelay),
    links(summary, relayed),
    ...crowding(peers.filter(({ connected }) => connected).length, most),
    ...(mapping === undefined ? [] : [upnp(mapping)]),
  ]
}

function missing(addresses: string[]): Finding[] {
  if (addresses.length === 0) return []
  const message = `the node cannot listen on ${addresses.join(', ')}, and keeps trying`
  const remedy = suggest`bring that network up and free the port, or ${configure('network.listen', 'ADDRESS')}`
  return [warning('listening', message, remedy)]
}

function crowding(connected: number, most: number): Finding[] {
  if (!(connected >= CROWDED * most)) return []
  const remedy =
    most < MOST_CONNECTIONS
      ? suggest`to raise network.max_connections, ${configure('network.max_connections', String(Math.min(2 * most, MOST_CONNECTIONS)))}`
      : 'add full nodes and validators to the cell'
  return [warning('connections', `${connected} of at most ${most} connections are in use`, remedy)]
}

/** A missing relay is no problem: a hidden node still works through the connections that it opens itself. */
function reach(summary: ReachSummary, wantsRelay: boolean): Finding {
  const message = reachText(summary)
  if (summary.reachability !== 'hidden' || summary.relays.length > 0 || !wantsRelay)
    return good('reachability', message)
  const remedy = suggest`let a full node of this cell or a node of the relay role join on a public host; or ${OPEN_A_PORT}`
  return advice('reachability', message, remedy, 'add a relay')
}

function links(summary: ReachSummary, relayed: string[]): Finding {
  if (relayed.length === 0) return good('links', linksText(summary))
  const message = `${linksText(summary)}; the link to ${someOf(relayed)} ends when its relay stops`
  return advice('links', message, suggest`at either end, ${OPEN_A_PORT}`)
}

function upnp(mapping: PortMappingState): Finding {
  if (mapping.state === 'searching') return good('port mapping', 'the node is looking for the router')
  if (mapping.state === 'mapped') return good('port mapping', `the router forwards ${mapping.address} to this node`)
  const remedy = suggest`turn UPnP on in the router; or forward the port by hand, and ${configure('network.upnp', 'false')}`
  return bad('port mapping', `no port is mapped: ${mapping.reason}`, remedy)
}
