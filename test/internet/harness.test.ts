import { expect } from 'chai'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { isRunning } from '../helpers/processes.ts'
import { withInternet, type Host } from './harness/index.ts'

const PORT = 7000

/** Starts a server that tells each caller the address and port that the call came from. */
async function mirror(host: Host): Promise<number> {
  const answer = `(request, response) => response.end(request.socket.remoteAddress + ' ' + request.socket.remotePort)`
  const server = host.spawn([process.execPath, '-e', `http.createServer(${answer}).listen(${PORT}, console.log)`])
  await once(server.stdout, 'data')
  return server.pid!
}

async function call(host: Host, address: string, ...flags: string[]): Promise<string> {
  return (await host.exec(['curl', '-s', '--noproxy', '*', ...flags, `http://${address}:${PORT}`])).stdout
}

describe('the test network', () => {
  it('hides homes behind routers until a port is forwarded, and leaves nothing behind', async () => {
    const { pid, id } = await withInternet(async (internet) => {
      const server = await internet.publicHost('server')
      const [plain, strict] = [await internet.home('plain'), await internet.home('strict', 'random-port')]
      const [pid] = await Promise.all([mirror(server), mirror(plain)])
      expect(await call(plain, server.address, '--local-port', '500')).to.equal(`::ffff:${plain.router.address} 500`)
      const seen = [await call(strict, server.address, '--local-port', '40000')]
      seen.push(await call(strict, server.address, '--local-port', '40001'))
      expect(seen.map((each) => each.split(' ')[1])).not.to.deep.equal(['40000', '40001'])
      expect(await call(server, plain.router.address, '-m', '1')).to.equal('')
      await plain.router.forward(PORT, plain)
      expect(await call(server, plain.router.address)).to.include(server.address)
      await plain.router.cable.renumber(200)
      await plain.router.flushConnections()
      expect(await call(plain, server.address)).to.include('.200 ')
      return { pid, id: server.id }
    })
    expect(await isRunning(pid)).to.equal(false)
    expect(existsSync(`/run/netns/${id}`)).to.equal(false)
  })

  it('delays a burst of packets in either direction without losing any', () =>
    withInternet(async (internet) => {
      const [near, far] = [await internet.publicHost('near'), await internet.publicHost('far')]
      await far.cable.delay(40)
      for (const [from, to] of [
        [near, far],
        [far, near],
      ] as const) {
        await to.sh(
          `nft 'table ip burst { chain input { type filter hook input priority 0; udp dport 9 counter drop; }; }'`,
        )
        await mirror(to)
        await call(from, to.address)
        const burst = `const s = dgram.createSocket('udp4'); let n = 0
          for (let i = 0; i < 2000; i++) s.send('x', 9, '${to.address}', () => ++n === 2000 && s.close())`
        await from.exec([process.execPath, '-e', burst])
        // The answer to a later call shows that the burst has passed.
        await call(from, to.address)
        expect(await to.sh('nft list table ip burst')).to.match(/packets 2000 /)
      }
    }))

  it('has hosts with IPv6 only, and delays and loses packets', () =>
    withInternet(async (internet) => {
      const [server, six] = [await internet.publicHost('server'), await internet.publicHost('six', { ipv4: false })]
      await mirror(server)
      expect(await call(six, server.address)).to.equal('')
      await six.cable.delay(100)
      const [from, , seconds] = (await call(six, `[${server.ipv6}]`, '-w', ' %{time_total}')).split(' ')
      expect(from).to.equal(six.ipv6)
      // A lower bound holds on a machine of any speed: the request takes two round trips.
      expect(Number(seconds)).to.be.at.least(0.39)
      await six.cable.delay(0)
      await six.cable.lose(100)
      expect(await call(six, `[${server.ipv6}]`, '-m', '1')).to.equal('')
      await six.cable.lose(0)
      expect(await call(six, `[${server.ipv6}]`)).to.include(six.ipv6)
    }))
})
