import { expect } from 'chai'
import { eventually } from '../helpers/processes.ts'
import { found, hasQuorum, join, linkOf, untilVoters, withInternet, type Host } from './harness/index.ts'

const untilReachability = (host: Host, expected: string) =>
  eventually(`${host.name} is ${expected}`, async () => (await host.api('status'))?.network.reachability === expected)

const untilLink = (host: Host, other: Host, kind: string) =>
  eventually(`${host.name} has a ${kind} link to ${other.name}`, async () => (await linkOf(host, other))?.link === kind)

describe('reachability', () => {
  it('is public where a port is forwarded to the node, and hidden where it is forwarded to its neighbour', () =>
    withInternet(async (internet) => {
      const [server, router] = [await internet.publicHost('server'), await internet.router()]
      const [desk, laptop] = [await router.host('desk'), await router.host('laptop')]
      await router.forward(18789, desk)
      await found(server)
      expect((await server.api('status')).network.reachability).to.equal('unknown')
      await Promise.all([join(desk, server), join(laptop, server)])
      await untilReachability(server, 'public')
      await untilReachability(desk, 'public')
      await untilReachability(laptop, 'hidden')
      await eventually('the desk tells its forwarded address first', async () =>
        (await desk.api('id')).addresses[0].startsWith(`/ip4/${router.address}/tcp/18789/p2p/`),
      )
      await untilLink(laptop, desk, 'direct')
      await eventually(
        'the laptop has two relays',
        async () => (await laptop.api('status')).network.relays.length === 2,
      )
      expect(await laptop.did(['status', '-l'])).to.match(
        /hidden: members reach it through (server and desk|desk and server)/,
      )
      await eventually('the server knows', async () => (await linkOf(server, laptop)).reachability === 'hidden')
      expect(await server.did(['peers'])).to.match(/laptop .* direct +hidden/)
    }))

  it('two homes with the same private address punch a hole, and their cell and gossip outlive the server', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('server')
      const [a, b] = [await internet.home('a'), await internet.home('b')]
      // Each has the other's address on a second interface, as two homes with 192.168.1.0/24 or with Docker do.
      for (const home of [a, b])
        await home.sh('ip link add twin up type bridge', 'ip address add 172.17.0.1/16 dev twin')
      await found(server)
      for (const home of [a, b]) await home.did(['join', await server.did(['invite', '-q']), '--name', home.name])
      // Only a node with a signal speaks in gossip.
      const env = {
        KAIROS_SIGNAL_SOURCE: 'synthetic',
        KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'tone',
        KAIROS_SIGNAL_RATE_HZ: '100',
      }
      await Promise.all([a, b].map((home) => home.start({ env })))
      await untilLink(a, b, 'punched')
      await untilLink(b, a, 'punched')
      await untilVoters(a, 3)
      await server.stop('SIGKILL')
      for (const home of [a, b]) await eventually(`${home.name} has a quorum`, () => hasQuorum(home))
      for (const [home, other] of [
        [a, b],
        [b, a],
      ]) {
        const stopped = Date.now()
        await eventually(`${home.name} hears ${other.name} in gossip`, async () => {
          const { reportAgeSeconds } = await linkOf(home, other)
          return reportAgeSeconds !== null && Date.now() - reportAgeSeconds * 1000 > stopped + 1000
        })
      }
      await a.stop()
      await a.start()
      const { peers } = await a.api('peers')
      expect(peers.find(({ name }) => name === 'b')).to.include({ connected: false, link: null })
    }))
})
