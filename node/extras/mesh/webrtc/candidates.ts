import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { Candidate } from '../../../../protocols/webrtc/index.ts'
import { hostOf, parsedAddress, punchTargets } from '../../../mesh/network/index.ts'

/** Global unicast, without Teredo and 6to4: those two, like NAT64 and mapped addresses, can stand for any IPv4 address. */
const PLAIN_IPV6 = /^(?!2002:|2001:0?:)[23][0-9a-f]{3}:/

/** The binary form gives each address one spelling. */
const addressOf = ({ host, port }: Candidate) => parsedAddress(`/ip${isIP(host)}/${host}/tcp/${port}`) ?? []

/** Chooses which of a member's addresses get packets: those that a hole punch may dial, unless the gater refuses their host. */
export function allowedCandidates(
  offered: Candidate[],
  isRefused: (host: string) => boolean,
  ownHosts = Object.values(networkInterfaces()).flatMap((entries = []) => entries.map(({ address }) => address)),
): Candidate[] {
  const own = ownHosts.flatMap((host) => addressOf({ host, port: 0 }))
  const plain = offered.flatMap(addressOf).filter((address) => {
    const host = hostOf(address)!
    return (isIP(host) === 4 || PLAIN_IPV6.test(host)) && !isRefused(host)
  })
  return punchTargets(plain, own).map((one) => ({ host: hostOf(one)!, port: Number(one.getComponents()[1]!.value) }))
}
