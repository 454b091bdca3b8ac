import { expect } from 'chai'
import { eventually } from '../helpers/processes.ts'
import { hasQuorum, Internet, leaderOf, untilVoters, type Host } from './harness/index.ts'
import { cut } from './harness/paths.ts'

async function finding(host: Host, check: string): Promise<string> {
  const report = JSON.parse((await host.kairos(['doctor', '--json'])).stdout)
  return (report.findings ?? report).find((one: any) => one.check === check).message
}

describe('voters that do not all reach each other', () => {
  let internet: Internet
  let [a, b, c] = [] as unknown as [Host, Host, Host]

  before(async () => {
    internet = await Internet.open()
    ;[a, b, c] = [await internet.publicHost('a'), await internet.publicHost('b'), await internet.publicHost('c')]
    // Without relays, nothing can heal a cut link.
    for (const host of [a, b, c]) {
      if (host === a) await host.did(['init', '--name', 'a', '--profile', 'server'])
      else await host.did(['join', await a.did(['invite', '-q']), '--name', host.name, '--profile', 'server'])
      await host.did(['config', 'set', 'network.relay.enabled', 'false'])
      await host.start()
    }
    await untilVoters(a, 3)
    await eventually('all are linked', async () => (await finding(a, 'cell links')).startsWith('every voter'))
  })
  after(() => internet.close())

  it('are led by the one that reaches both others, and doctor names the missing link until it is back', async () => {
    const hosts = [a, b, c]
    const name = await eventually('a leader', () => leaderOf(a))
    const leader = hosts.find((host) => host.name === name)!
    const [lost, middle] = hosts.filter((host) => host !== leader) as [Host, Host]
    const heal = await cut(leader, lost)
    await eventually('the voter in the middle leads', async () => (await leaderOf(lost)) === middle.name)
    for (const host of hosts) await eventually(`${host.name} works`, () => hasQuorum(host))
    const pair = hosts.filter((host) => host !== middle).map((host) => host.name)
    expect(await finding(middle, 'cell links')).to.be.oneOf(
      [pair, pair.toReversed()].map((names) => `${names.join(' and ')} are not connected`),
    )
    expect(await finding(leader, 'cell voters')).to.match(/^3 voters; 0 of them may fail/)
    await heal()
    await eventually(
      'the link is back',
      async () => (await finding(middle, 'cell voters')) === '3 voters; 1 of them may fail',
    )
  })

  it('tell a voter that is down from a missing link', async () => {
    await c.stop('SIGKILL')
    const away = 'no voter that answers is connected to c'
    await eventually('doctor misses c', async () => (await finding(a, 'cell links')) === away)
    expect(await finding(a, 'cell voters')).to.match(/^3 voters; 0 of them may fail/)
  })
})
