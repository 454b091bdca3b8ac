import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { eventually } from '../helpers/processes.ts'
import { found, hasQuorum, join, leaderOf, linkOf, untilVoters, withInternet, type Host } from './harness/index.ts'

/** Founds a cell on the first host and lets the others join it, with nothing configured. */
async function cellOf(server: Host, ...others: Host[]): Promise<void> {
  await found(server)
  await Promise.all(others.map((host) => join(host, server)))
  for (const host of [server, ...others]) await untilVoters(host, 1 + others.length)
}

async function untilLinked(a: Host, b: Host, kind: string): Promise<void> {
  for (const [from, to] of [
    [a, b],
    [b, a],
  ]) {
    await eventually(
      `${from.name} has a ${kind} link to ${to.name}`,
      async () => (await linkOf(from, to))?.link === kind,
    )
  }
}

/** A pin is a write of the cell, and it is complete only when the other host has fetched the file. */
async function expectPinWorks(writer: Host, reader: Host): Promise<void> {
  for (const host of [writer, reader]) await eventually(`${host.name} has a quorum`, () => hasQuorum(host))
  const text = randomBytes(200_000).toString('hex')
  await writeFile(`${writer.path}.file`, text)
  const cid = await writer.did(['add', '-Q', `${writer.path}.file`, '--pin', '--wait'])
  expect((await reader.did(['cat', cid])) === text, 'the file arrives whole').to.equal(true)
}

describe('a cell of one server and two hidden hosts', () => {
  it('punches through ordinary routers and survives the loss of the server (short)', () =>
    withInternet(async (internet) => {
      const [server, a, b] = [await internet.publicHost('server'), await internet.home('a'), await internet.home('b')]
      await cellOf(server, a, b)
      await untilLinked(a, b, 'punched')
      expect(await linkOf(server, a)).to.include({ link: 'direct' })
      await eventually('a is hidden', async () => (await linkOf(server, a))?.reachability === 'hidden')
      await eventually('the server is public', async () => (await linkOf(a, server))?.reachability === 'public')
      await server.stop('SIGKILL')
      await expectPinWorks(a, b)
    }))

  it('stays relayed behind routers that pick random ports, also while a hidden host leads', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('server')
      const [a, b] = [await internet.home('a', 'random-port'), await internet.home('b', 'random-port')]
      await cellOf(server, a, b)
      await untilLinked(a, b, 'relayed')
      // An election may have taken the leadership from the founder.
      await eventually('a leads', async () => {
        const leader = await leaderOf(server)
        await [server, b].find(({ name }) => name === leader)?.kairos(['cell', 'transfer', 'a'])
        return leader === 'a'
      })
      await expectPinWorks(b, a)
    }))

  it('survives the loss of either relay when it has two', () =>
    withInternet(async (internet) => {
      const [server, relay] = [await internet.publicHost('server'), await internet.publicHost('relay')]
      const [a, b] = [await internet.home('a', 'random-port'), await internet.home('b', 'random-port')]
      await cellOf(server, a, b)
      await join(relay, server, { invite: ['--role', 'relay'] })
      for (const lost of [server, relay]) {
        for (const host of [a, b]) {
          await eventually(`${host.name} has a place at both`, async () => {
            const circuits = (await host.api('id'))?.addresses.filter((address) => address.includes('/p2p-circuit'))
            return [server, relay].every(({ address }) => circuits?.some((circuit) => circuit.includes(`/${address}/`)))
          })
        }
        // The lost host says no goodbye, as in a power cut.
        await lost.cable.lose(100)
        await lost.stop('SIGKILL')
        await eventually('a has given it up', async () => (await linkOf(a, lost)) === undefined)
        await eventually('a reaches b', async () => {
          const { stdout } = await a.curl(`peers/ping?peer=${(await b.api('id')).peerId}&count=1`, ['--max-time', '5'])
          return /"roundTripMs":\d/.test(stdout)
        })
        await expectPinWorks(a, b)
        if (lost === relay) break
        await lost.cable.lose(0)
        await lost.start()
      }
    }))

  it('connects two hosts behind one router over their LAN, and works while the uplink is down', () =>
    withInternet(async (internet) => {
      const [server, router] = [await internet.publicHost('server'), await internet.router('random-port')]
      const [a, b] = [await router.host('a'), await router.host('b')]
      await cellOf(server, a, b)
      await untilLinked(a, b, 'direct')
      await router.cable.lose(100)
      await eventually('a has given up the server', async () => (await linkOf(a, server)) === undefined)
      await expectPinWorks(a, b)
    }))
})

describe('a cell on hosts that have IPv6 only', () => {
  it('forms with nothing configured and pins', () =>
    withInternet(async (internet) => {
      const [server, a, b] = await Promise.all(
        ['server', 'a', 'b'].map((name) => internet.publicHost(name, { ipv4: false })),
      )
      await cellOf(server, a, b)
      await untilLinked(a, b, 'direct')
      await expectPinWorks(a, b)
    }))
})
