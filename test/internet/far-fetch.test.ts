import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { eventually } from '../helpers/processes.ts'
import { found, join, linkOf, untilVoters, withInternet, type Host } from './harness/index.ts'
import { throttle } from './harness/paths.ts'

const MIB = 1_048_576

async function add(host: Host, bytes: Buffer): Promise<string> {
  await writeFile(`${host.path}.file`, bytes)
  return host.did(['add', '--no-pin', '-Q', `${host.path}.file`])
}

async function sentBytes(host: Host): Promise<number> {
  return Number(await host.sh('cat /sys/class/net/eth0/statistics/tx_bytes'))
}

/** How long a fetch takes is measured by `npm run bench -- internet`. */
describe('blocks on a long link', () => {
  it('arrive whole, and do not fill the queue of a slow uplink in which the cell would wait', () =>
    withInternet(async (internet) => {
      const [holder, far] = [await internet.publicHost('holder'), await internet.publicHost('far')]
      await found(holder)
      await join(far, holder)
      await untilVoters(holder, 2)
      const bytes = randomBytes(24 * MIB)
      const cid = await add(holder, bytes)
      await far.cable.delay(40)
      await throttle(holder, 40)
      let isFetched = false
      const fetching = far.curl(`cat?path=${cid}`, ['-o', `${far.path}.copy`]).finally(() => (isFetched = true))
      const queues: number[] = []
      await eventually('the file is fetched', async () => {
        const sockets = await holder.sh('ss -Htn state established')
        queues.push(
          Math.max(
            ...sockets
              .trim()
              .split('\n')
              .map((line) => Number(line.trim().split(/\s+/)[1])),
          ),
        )
        return isFetched
      })
      expect((await fetching).code).to.equal(0)
      expect(bytes.equals(await readFile(`${far.path}.copy`))).to.equal(true)
      // The link holds 400 kB. Without pacing the socket stays full, with more than 1 MiB.
      expect(queues.toSorted((a, b) => a - b)[Math.floor(queues.length / 2)]).to.be.within(1, MIB)
    }))

  it('come from the near one of two holders', () =>
    withInternet(async (internet) => {
      const [near, far] = [await internet.publicHost('near'), await internet.publicHost('far')]
      const late = await internet.publicHost('late')
      await found(near)
      await join(far, near)
      await untilVoters(near, 2)
      const cid = await add(near, randomBytes(16 * MIB))
      await near.did(['pin', 'add', cid, '--wait'])
      await far.cable.delay(200)
      await join(late, near, { invite: ['--role', 'light'] })
      for (const holder of [near, far])
        await eventually(
          `${holder.name} is measured`,
          async () => typeof (await linkOf(late, holder))?.roundTripMs === 'number',
        )
      const before = await sentBytes(far)
      expect((await late.curl(`cat?path=${cid}`, ['-o', '/dev/null'])).code).to.equal(0)
      expect((await sentBytes(far)) - before).to.be.below(4 * MIB)
    }))
})
