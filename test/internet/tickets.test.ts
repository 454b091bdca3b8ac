import { expect } from 'chai'
import { eventually } from '../helpers/processes.ts'
import { found, join, linkOf, untilVoters, withInternet, type Host } from './harness/index.ts'

const addressesCheck = async (host: Host) =>
  JSON.parse((await host.kairos(['doctor', '--json'])).stdout).findings.find(({ check }) => check === 'addresses')

describe('tickets between hosts', () => {
  it('a server’s ticket admits a home over IPv4 and a host that has IPv6 only', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('server')
      const [home, six] = [await internet.home('home'), await internet.publicHost('six', { ipv4: false })]
      // Some hosts have IPv6 turned off, and `join` chooses their listen addresses too.
      await home.sh('echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6')
      const made = await server.kairos(['init', '--name', 'server', '--profile', 'server'])
      expect(made.stderr).not.to.include('Only nodes')
      await server.start()
      expect(await server.json(['invite'])).not.to.have.property('warning')
      await Promise.all([join(home, server), join(six, server)])
      await untilVoters(server, 3)
      expect(await addressesCheck(home)).not.to.have.property('remedy')
    }))

  it('init, invite, doctor and join say that loopback works on one machine only, and the remedy works', () =>
    withInternet(async (internet) => {
      const [server, home] = [await internet.publicHost('server'), await internet.home('home')]
      expect((await server.kairos(['init', '--name', 'server'])).stderr).to.include('Only nodes on this machine')
      expect((await addressesCheck(server)).message).to.include('Only nodes on this machine')
      await server.start()
      const { stdout: ticket, stderr } = await server.kairos(['invite'])
      expect(stderr).to.include('Only nodes on this machine')
      expect((await addressesCheck(server)).message).to.include('Only nodes on this machine')
      const failed = await home.kairos(['join', ticket.trim(), '--name', 'home'])
      expect(failed.stderr).to.include('E_ISSUER_UNREACHABLE').and.include('loopback addresses')
      await server.did(/(config set .*?)`/.exec(stderr)![1].split(' '))
      await server.stop()
      await server.start()
      await join(home, server)
      await untilVoters(home, 2)
    }))

  it('a mesh in which nobody is reachable is told so, works on its LAN, and opens up with the remedy', () =>
    withInternet(async (internet) => {
      const router = await internet.router()
      const [desk, laptop, far] = [await router.host('desk'), await router.host('laptop'), await internet.home('far')]
      const made = await desk.kairos(['init', '--name', 'desk', '--profile', 'server'])
      expect(made.stderr).not.to.include('Only nodes')
      await desk.start()
      await join(laptop, desk)
      await untilVoters(desk, 2)
      const { warning } = await desk.json(['invite'])
      expect(warning.message).to.include('Only nodes on this LAN')
      expect(await addressesCheck(laptop)).to.include(warning)
      await router.forward(18789, desk)
      await desk.did(/(config set .*?)`/.exec(warning.remedy)![1].replace('PUBLIC_IP', router.address).split(' '))
      await desk.stop()
      await desk.start()
      await untilVoters(desk, 2)
      await join(far, desk)
      await untilVoters(far, 3)
    }))

  it('a server with many container networks names its VPN in a ticket, and says what it left out (short)', () =>
    withInternet(async (internet) => {
      const [server, laptop] = [await internet.home('server'), await internet.home('laptop')]
      const bridges = Array.from({ length: 14 }, (_, at) => (at === 0 ? 'docker0' : `stack${at}`))
      await server.sh(
        ...bridges.flatMap((name, at) => [
          `ip link add ${name} up type bridge`,
          `ip link add veth${at} master ${name} up type veth peer name inner${at} && ip link set inner${at} up`,
          `ip address add 172.${17 + at}.0.1/16 dev ${name}`,
        ]),
        `ip link add wg0 up type veth peer name wg0 netns ${laptop.id} && ip address add 10.8.0.1/24 dev wg0`,
      )
      await laptop.sh('ip link set wg0 up && ip address add 10.8.0.2/24 dev wg0')
      await server.did(['init', '--name', 'server', '--profile', 'server'])
      await server.start()
      const { stdout: ticket, stderr } = await server.kairos(['invite', '--sleeps'])
      expect(stderr)
        .to.match(/no room for 172\.\d+\.0\.1 \(stack\d+\)/)
        .and.not.match(/eth0|wg0/)
      await laptop.did(['join', ticket.trim(), '--name', 'laptop'])
    }))

  it('a reachable member redeems the ticket of a hidden one, even when that has stopped', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('server')
      const [a, b, c] = [await internet.home('a'), await internet.home('b'), await internet.home('c')]
      await found(server)
      await Promise.all([join(a, server, { invite: ['--rights', 'issue'] }), join(b, server)])
      await untilVoters(a, 3)
      const ticket = await a.did(['invite', '-q'])
      await a.stop()
      await c.did(['join', ticket, '--name', 'c'])
      await c.start()
      await eventually('c is connected to the server', () => linkOf(c, server))
    }))

  it('a hidden founder admits a joiner through a relay, and the two form a cell (short)', () =>
    withInternet(async (internet) => {
      const relay = await internet.publicHost('relay')
      const [founder, guest] = [await internet.home('founder'), await internet.home('guest', 'random-port')]
      // The port is open only while the relay joins.
      await founder.router.forward(18789, founder)
      await found(founder)
      const at = `/ip4/${founder.router.address}/tcp/18789/p2p/${(await founder.api('id')).peerId}`
      await join(relay, founder, { invite: ['--role', 'relay'], join: ['--at', at] })
      await eventually('the founder knows the relay', () => linkOf(founder, relay))
      await founder.router.sh('nft flush chain ip router forwarded_ports')
      await guest.router.cable.delay(100)
      const { ticket, warning } = await eventually('the ticket leads through the relay', async () => {
        const invitation = await founder.json(['invite'])
        return invitation.addresses.some((address) => address.includes('/p2p-circuit')) && invitation
      })
      expect(warning).to.equal(undefined)
      await guest.did(['join', ticket, '--name', 'guest'])
      await guest.start()
      await untilVoters(guest, 2)
    }))
})
