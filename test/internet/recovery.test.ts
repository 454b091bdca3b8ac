import { expect } from 'chai'
import { eventually } from '../helpers/processes.ts'
import { found, hasQuorum, Internet, join, untilVoters, type Host, type Router } from './harness/index.ts'

/** How long recovery takes is measured by `npm run bench -- internet`. */
describe('a hidden voter whose path to its cell breaks', () => {
  let internet: Internet
  let server: Host
  let home: Host & { router: Router }

  /** The established connections to the server's node, as its kernel has them. */
  async function connections(): Promise<string[]> {
    const lines = (await server.sh('ss -Htn state established sport = :18789')).split('\n').filter(Boolean)
    return lines.map((line) => line.trim().split(/\s+/).at(-1)!)
  }

  async function worksWithout(dead: string[]): Promise<void> {
    expect(dead).not.to.have.length(0)
    await eventually('the server has dropped the dead connection', async () =>
      (await connections()).every((connection) => !dead.includes(connection)),
    )
    await eventually('the voter works', () => hasQuorum(home))
  }

  before(async () => {
    internet = await Internet.open()
    ;[server, home] = [await internet.publicHost('server'), await internet.home('home', 'random-port')]
    await found(server)
    await join(home, server)
    await untilVoters(server, 2)
  })
  after(() => internet.close())

  it('works again after its address has changed', async () => {
    const before = await connections()
    await home.cable.renumber(77)
    await worksWithout(before)
  })

  it('works again after its router has restarted with another address', async () => {
    const before = await connections()
    await home.router.cable.renumber(200)
    await home.router.flushConnections()
    await worksWithout(before)
  })

  it('works again after a sleep in which the server has given it up', async () => {
    process.kill(home.pid!, 'SIGSTOP')
    await home.cable.lose(100)
    await eventually('the server has given it up', async () => (await connections()).length === 0)
    await home.router.flushConnections()
    await home.cable.lose(0)
    process.kill(home.pid!, 'SIGCONT')
    await eventually('the voter works', () => hasQuorum(home))
  })

  it('keeps its connection when the server only stalls, on a long link that loses packets', async () => {
    await server.cable.delay(100)
    await Promise.all([server.cable.lose(2), home.cable.lose(2)])
    await eventually('the voter works', () => hasQuorum(home, 10_000))
    const before = await connections()
    process.kill(server.pid!, 'SIGSTOP')
    await eventually('the voter tries a second connection', async () => (await connections()).length > before.length)
    process.kill(server.pid!, 'SIGCONT')
    await eventually('the voter works', () => hasQuorum(home, 10_000))
    await eventually('the second connection is closed', async () => (await connections()).length <= before.length)
    expect(before).to.include.members(await connections())
    expect(await connections()).not.to.have.length(0)
  })
})
