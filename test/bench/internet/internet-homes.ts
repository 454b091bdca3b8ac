import { setTimeout as delay } from 'node:timers/promises'
import { found, hasQuorum, linkOf, untilVoters, withInternet, type Host } from '../../internet/harness/index.ts'
import type { Figure, Report } from '../figure.ts'

/** What has not happened by then is reported with this time. */
const GIVE_UP_SECONDS = 20

/** One public voter and two hidden ones: how soon they connect, and how soon they recover. */
export function homes(): Promise<Report> {
  return withInternet(async (internet) => {
    const server = await internet.publicHost('server')
    const [a, b] = [await internet.home('a'), await internet.home('b')]
    await found(server)
    for (const home of [a, b]) await home.did(['join', await server.did(['invite', '-q']), '--name', home.name])
    await Promise.all([a.start(), b.start()])
    const isDirect = async () => (await linkOf(a, b))?.relayed === false
    const figures = [await timed('two hidden voters directly connected, after both run', isDirect)]
    await untilVoters(server, 3)
    const faults = {
      'a new address of a hidden voter': () => a.cable.renumber(77),
      'a restart of its router': () => a.router.flushConnections(),
      'a restart of its router with a new address': () =>
        a.router.cable.renumber(200).then(() => a.router.flushConnections()),
    }
    for (const [name, fault] of Object.entries(faults)) {
      await fault()
      figures.push(await timed(`working again after ${name}`, () => allWork([a, b, server])))
      await timed(
        'the hidden voters are directly connected again',
        async () => (await isDirect()) && (await reaches(a, b)),
      )
    }
    await server.stop('SIGKILL')
    figures.push(await timed('the hidden voters working after the loss of the public node', () => allWork([a, b])))
    return {
      figures,
      remarks: [`A cell works when each voter answers a linearizable read. A wait ends after ${GIVE_UP_SECONDS} s.`],
    }
  })
}

async function allWork(hosts: Host[]): Promise<boolean> {
  return (await Promise.all(hosts.map((host) => hasQuorum(host, 500)))).every(Boolean)
}

/** A connection that is listed may be dead. */
async function reaches(host: Host, other: Host): Promise<boolean> {
  const { stdout } = await host.curl(`peers/ping?count=1&peer=${other.name}`, ['--max-time', '1'])
  return /"roundTripMs":\d/.test(stdout)
}

async function timed(name: string, holds: () => Promise<boolean>): Promise<Figure> {
  const began = performance.now()
  const seconds = () => (performance.now() - began) / 1000
  while (seconds() < GIVE_UP_SECONDS && !(await holds())) await delay(100)
  return { name, value: seconds(), unit: 's', target: '≤ 10' }
}
