import { spawnSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join as joinPath } from 'node:path'
import { expect } from 'chai'
import { findAdvice, toWords } from '../helpers/advice.ts'
import { eventually } from '../helpers/processes.ts'
import { installAuthority, startAuthority } from './harness/authority.ts'
import { found, join, linkOf, withInternet, type Host, type Internet, type Router } from './harness/index.ts'

const CHAINS = `table inet miniupnpd {
  chain miniupnpd {}
  chain prerouting_miniupnpd {}
  chain postrouting_miniupnpd {}
  chain prerouting { type nat hook prerouting priority -110; jump prerouting_miniupnpd; }
}`

async function startMiniupnpd(internet: Internet, router: Router, version: 1 | 2): Promise<void> {
  const file = joinPath(internet.directory, 'miniupnpd.conf')
  const settings = [
    'ext_ifname=eth0',
    'listening_ip=switch',
    'secure_mode=yes',
    `force_igd_desc_v1=${version === 1 ? 'yes' : 'no'}`,
    'upnp_table_name=miniupnpd',
    'upnp_nat_table_name=miniupnpd',
    'uuid=3d3cec3a-8cf0-11e0-98ee-001a6bd2d07b',
  ]
  await writeFile(file, `${settings.join('\n')}\n`)
  await router.sh(`nft '${CHAINS}'`)
  const daemon = router.spawn(['miniupnpd', '-d', '-f', file, '-P', `${file}.pid`])
  daemon.stdout.resume()
  daemon.stderr.resume()
}

const mappingOf = async (host: Host) =>
  (await host.api('doctor'))?.findings.find(({ check }) => check === 'port mapping')

describe('port mapping by UPnP', () => {
  before(function () {
    if (spawnSync('miniupnpd', ['--version']).error === undefined) return
    console.error('      miniupnpd is not on the PATH (apt-get install miniupnpd-nftables)')
    this.skip()
  })

  for (const version of [1, 2] as const)
    it(`makes two nodes behind a router of version ${version} public, and removes their mappings when they stop`, () =>
      withInternet(async (internet) => {
        const [router, guest] = [await internet.router('random-port'), await internet.home('guest')]
        const [desk, laptop] = [await router.host('desk'), await router.host('laptop')]
        const env = { KAIROS_NETWORK_UPNP: 'true' }
        await desk.did(['init', '--name', 'desk', '--profile', 'server'])
        await desk.start({ env })
        await eventually('doctor misses the router', async () =>
          /no router answers/.test((await mappingOf(desk))?.message),
        )
        await startMiniupnpd(internet, router, version)
        await eventually('the port is mapped', async () => (await mappingOf(desk)).message.includes(router.address))
        await join(guest, desk)
        expect(await mappingOf(guest), 'it is off by default').to.equal(undefined)
        await laptop.did(['join', await desk.did(['invite', '-q']), '--name', 'laptop'])
        await laptop.start({ env })
        for (const host of [desk, laptop])
          await eventually(
            `${host.name} is public`,
            async () => (await host.api('status')).network.reachability === 'public',
          )
        const rules = () => router.sh('nft list chain inet miniupnpd prerouting_miniupnpd')
        expect(await rules())
          .to.include(desk.address)
          .and.include(laptop.address)
        await Promise.all([desk.stop(), laptop.stop()])
        expect(await rules()).not.to.include('dnat')
      }))

  it('ends a relayed link between two homes, by the action that doctor prints', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('server', { ipv6: false })
      const [desk, laptop] = [await internet.home('desk', 'random-port'), await internet.home('laptop', 'random-port')]
      const findRelayed = () => findAdvice((...args) => desk.kairos(args), 'links')
      await startMiniupnpd(internet, desk.router, 2)
      await found(server)
      for (const home of [desk, laptop]) await join(home, server)
      const [action] = await eventually('doctor finds the relayed link', async () => (await findRelayed())?.actions)
      await desk.did(toWords(action))
      await desk.stop()
      await desk.start()
      await eventually('the link is direct', async () => (await linkOf(desk, laptop))?.link === 'direct')
      expect(await findRelayed()).to.equal(undefined)
    }))

  it('lets `https setup` find the address of a home, open its port and get a certificate from Pebble', async () => {
    await installAuthority()
    await withInternet(async (internet) => {
      const desk = await internet.home('desk')
      const { host, roots, env } = await startAuthority(internet, [], { default: 7_776_000, shortlived: 518_400 })
      await startMiniupnpd(internet, desk.router, 2)
      await desk.did(['init', '--name', 'desk'])
      await desk.start({ env: { NODE_EXTRA_CA_CERTS: env.NODE_EXTRA_CA_CERTS } })
      const url = await desk.did([
        'https',
        'setup',
        '--upnp',
        '--agree',
        '--directory',
        env.KAIROS_HTTPS_ACME_DIRECTORY,
      ])
      expect(url.trim()).to.equal(`https://${desk.router.address}`)
      expect(await host.sh(`curl -sSf --noproxy '*' --cacert ${roots} ${url.trim()}/`)).to.include('<html')
    })
  })
})
