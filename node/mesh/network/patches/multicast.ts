// The library sends mDNS by the default route, which a LAN may lack and a VPN may have taken. Its socket is private.
// Tests: test/integration/mesh/network/real-networks.test.ts
import { createSocket } from 'node:dgram'
import { mdns } from '@libp2p/mdns'
import { encode, type Packet } from 'dns-packet'
import { readInterfaces } from '../addresses/interfaces.ts'

const [GROUP, PORT] = ['224.0.0.251', 5353]

interface Search {
  start(): Promise<void>
  mdns: { send(packet: Packet): void; query(name: string, type: string): void }
}

export function mdnsOnEveryLink(serviceTag: string): ReturnType<typeof mdns> {
  return (components) => {
    const discovery = mdns({ serviceTag })(components)
    const search = discovery as unknown as Search
    const start = search.start.bind(search)
    search.start = async () => {
      await start()
      search.mdns.send = sendOnEveryLink
      search.mdns.query(serviceTag, 'PTR')
    }
    return discovery
  }
}

function sendOnEveryLink(packet: Packet): void {
  const links = [...readInterfaces()].filter(([address, { isBridge }]) => !isBridge && !address.includes(':'))
  const addresses = new Map(links.map(([address, { name }]) => [name, address]))
  for (const address of addresses.size > 0 ? addresses.values() : ['127.0.0.1']) {
    // A link may go at any moment, and the next query is ten seconds away.
    const socket = createSocket({ type: 'udp4', reuseAddr: true }).once('error', () => socket.close())
    socket.unref().bind(PORT, address, () => {
      try {
        socket.setMulticastInterface(address)
        socket.setMulticastTTL(255)
        socket.send(encode(packet), PORT, GROUP, () => socket.close())
      } catch (error) {
        socket.emit('error', error)
      }
    })
  }
}
