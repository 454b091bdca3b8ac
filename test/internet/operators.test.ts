import { expect } from 'chai'
import { writeFile } from 'node:fs/promises'
import { join as joinPath } from 'node:path'
import { eventually } from '../helpers/processes.ts'
import { join, linkOf, peerIdOf, untilVoters, withInternet, type Host } from './harness/index.ts'

const heightOf = async (host: Host): Promise<number> => (await host.api('epochs/show'))?.height ?? 0

async function untilChainAdvances(hosts: Host[]): Promise<void> {
  const target = Math.max(...(await Promise.all(hosts.map(heightOf)))) + 3
  for (const host of hosts)
    await eventually(`${host.name} has epoch ${target}`, async () => (await heightOf(host)) >= target)
}

describe('four operators of whom three are hidden', () => {
  it('agree on epochs, let a hidden operator invite, and go on without the public one', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('alpha')
      const hidden = [await internet.home('beta'), await internet.home('gamma'), await internet.home('delta')]
      const founders = [server, ...hidden]
      const genesis = joinPath(internet.directory, 'genesis.json')
      await Promise.all(
        founders.map(async (host) => {
          const entry = await host.did(['init', '--founder', '--name', host.name, '--cell', host.name])
          await writeFile(`${host.path}.json`, entry)
        }),
      )
      await writeFile(
        genesis,
        await server.did(['genesis', 'create', '--idle-epoch', '10s', ...founders.map(({ path }) => `${path}.json`)]),
      )
      await Promise.all(founders.map((host) => host.did(['init', '--genesis', genesis, '--profile', 'server'])))
      await server.start()
      const bootstrap = `/ip4/${server.address}/tcp/18789/p2p/${await peerIdOf(server)}`
      await Promise.all(
        hidden.map(async (host) => {
          await host.did(['config', 'set', 'network.bootstrap', bootstrap])
          await host.start()
        }),
      )
      await untilChainAdvances(founders)
      for (const [at, host] of hidden.entries()) {
        const next = hidden[(at + 1) % hidden.length]
        await eventually(
          `${host.name} and ${next.name} punch`,
          async () => (await linkOf(host, next))?.link === 'punched',
        )
      }

      // The only way to beta leads through the full node of another operator.
      const guest = await internet.home('beta-2')
      await join(guest, hidden[0])
      await untilVoters(guest, 2)
      expect(await linkOf(server, guest)).to.include({ cell: 'beta' })
      // The guest becomes a validator. Without the only relay it could no longer meet those that it has not met yet.
      for (const host of hidden)
        await eventually(
          `the guest punches to ${host.name}`,
          async () => (await linkOf(guest, host))?.link === 'punched',
        )

      await server.stop('SIGKILL')
      await untilChainAdvances(hidden)
    }))
})
