import { randomBytes } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { found, withInternet, type Host } from '../../internet/harness/index.ts'
import { throttle } from '../../internet/harness/paths.ts'
import type { Report } from '../figure.ts'

const PEERS = 16
/** As much as a fetching node asks for at once. */
const FILE_BYTES = 16 * 1_048_576
const MEGABITS_PER_PEER = 4
const WATCH_MS = 10_000
/** Nodes that start at the same time. More would only wait for the CPU, and might miss their timeouts. */
const LANES = 3

/** Light nodes fetch a file each through the holder's narrow uplink. */
export function slowPeers(): Promise<Report> {
  return withInternet(async (internet) => {
    const holder = await internet.publicHost('holder')
    await found(holder)
    const directory = `${holder.path}.files`
    await mkdir(directory)
    for (let at = 0; at < PEERS; at++) await writeFile(`${directory}/${at}`, randomBytes(FILE_BYTES))
    const root = await holder.did(['add', '--no-pin', '-r', '-Q', directory])
    // Memory that the import has left behind would hide what serving needs.
    await holder.stop()
    await holder.start()
    const ticket = await holder.did(['invite', '-q', '--role', 'light', '--uses', String(PEERS)])
    const peers: Host[] = []
    for (let at = 0; at < PEERS; at++) peers.push(await internet.publicHost(`peer${at}`))
    const waiting = [...peers]
    const joinInTurn = async () => {
      for (let peer; (peer = waiting.shift());) {
        await peer.did(['join', ticket, '--name', peer.name])
        await peer.start()
      }
    }
    await Promise.all(Array.from({ length: LANES }, joinInTurn))
    await throttle(holder, PEERS * MEGABITS_PER_PEER)
    const idle = await residentMegabytes(holder)
    const limit = ['-o', '/dev/null', '-w', '%{size_download}', '--max-time', String(WATCH_MS / 1000)]
    const fetches = Promise.all(peers.map((peer, at) => peer.curl(`cat?path=${root}/${at}`, limit)))
    let most = idle
    for (const until = performance.now() + WATCH_MS; performance.now() < until; await delay(100))
      most = Math.max(most, await residentMegabytes(holder))
    const served = (await fetches).filter(({ stdout }) => Number(stdout) > 0).length
    return {
      figures: [
        {
          name: `memory of a node that ${PEERS} slow peers fetch from, above idle`,
          value: most - idle,
          unit: 'MB',
          target: '≤ 150',
        },
        { name: 'slow peers that received blocks meanwhile', value: served, unit: 'peers', target: String(PEERS) },
      ],
      remarks: [
        `The slow peers share an uplink of ${PEERS * MEGABITS_PER_PEER} Mbit/s for ${WATCH_MS / 1000} s. Memory is the highest resident size.`,
      ],
    }
  })
}

async function residentMegabytes({ pid }: Host): Promise<number> {
  const kibibytes = /VmRSS:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))![1]
  return (Number(kibibytes) * 1024) / 1e6
}
