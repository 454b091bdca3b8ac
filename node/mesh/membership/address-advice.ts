import { networkInterfaces } from 'node:os'
import { kairos } from '../../../protocols/shared/advice.ts'
import type { Config } from '../../base/config/schema.ts'
import type { Scope } from '../network/index.ts'
import { advice as adviceOf, good, type Finding } from '../../base/host/findings.ts'
import { SERVER_LISTEN } from './listen-addresses.ts'
import { rankOf, widestScope } from './ticket-routes.ts'

type Settings = Pick<Config['network'], 'listen' | 'announce'>

export interface AddressAdvice {
  message: string
  remedy: string
}

/**
 * Explains who cannot reach addresses of this scope, and which command changes that.
 *
 * @returns undefined if anybody can use the addresses
 */
export function addressAdvice(
  scope: Scope | undefined,
  { listen, announce }: Settings,
  isRunning: boolean,
): AddressAdvice | undefined {
  if (scope === 'internet') return undefined
  const restart = isRunning ? ' and restart the node' : ''
  const listenEverywhere = `run ${kairos(`config set network.listen ${SERVER_LISTEN}`)}${restart}`
  if (scope === undefined) {
    const message = 'No node can join here, because this node has no address and is connected to no member with one.'
    return { message, remedy: `To accept connections, ${listenEverywhere}.` }
  }
  if (scope === 'machine' && announce.length === 0) {
    const message = 'Only nodes on this machine can join here, because this node has only loopback addresses.'
    const isOffline = listen.some((address) => address.startsWith('/ip4/0.0.0.0/'))
    return {
      message,
      remedy: `To let other machines join, ${isOffline ? 'connect this machine to a network' : listenEverywhere}.`,
    }
  }
  const port = /\/tcp\/([1-9]\d*)/.exec(listen.join(' '))?.[1] ?? '18789'
  const where = scope === 'lan' ? 'on this LAN or VPN' : 'on this machine'
  const nobody = isRunning ? 'neither this node nor a member that it is connected to is' : 'this node is not'
  return {
    message: `Only nodes ${where} can join here, because ${nobody} known to be reachable from the internet.`,
    remedy:
      `A mesh across the internet needs one reachable node. Let TCP port ${port} through the router or firewall, then run ` +
      `${kairos(`config set network.announce /ip4/PUBLIC_IP/tcp/${port}`)}${restart}. ` +
      'If you cannot open a port, found the mesh on a server with a public address instead.' +
      (isRunning
        ? ` If the mesh already has a reachable member, check with ${kairos('peers')} that it is running and connected.`
        : ''),
  }
}

/** The check of `kairos doctor` while the node is stopped. The members that it dials at its start count as its own addresses. */
export function checkConfiguredAddresses(network: Config['network']): Finding {
  const scopes = [configuredScope(network), widestScope(network.bootstrap)]
  return findingOf(addressAdvice(scopes.toSorted((a, b) => rankOf(a) - rankOf(b))[0], network, false))
}

export function findingOf(advice: AddressAdvice | undefined): Finding {
  return advice === undefined
    ? good('addresses', 'this node or a member that it knows has a public address')
    : adviceOf('addresses', advice.message, advice.remedy)
}

/** @returns who could dial a node with these settings if it ran on this machine now */
export function configuredScope({ listen, announce }: Settings): Scope | undefined {
  if (announce.length > 0) return widestScope(announce)
  const interfaces = Object.values(networkInterfaces()).flatMap((ofOne) => ofOne ?? [])
  // A link-local IPv6 address, which has a zone, is never announced.
  const hosts = interfaces.filter(({ scopeid }) => !scopeid)
  const concrete = listen.flatMap((address) => {
    const version = /^\/ip(4)\/0\.0\.0\.0\/|^\/ip(6)\/::\//.exec(address)?.slice(1).join('')
    if (version === undefined) return address.includes('/p2p-circuit') ? [] : [address]
    return hosts.filter(({ family }) => family === `IPv${version}`).map((host) => `/ip${version}/${host.address}`)
  })
  return widestScope(concrete)
}
