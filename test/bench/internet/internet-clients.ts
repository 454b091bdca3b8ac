import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ended } from '../../helpers/kairos.ts'
import { leaderOf, peerIdOf, type Host } from '../../internet/harness/index.ts'
import { eventually } from '../../helpers/processes.ts'
import { VALUE } from '../cell/cell-load.ts'
import type { WriterJob } from './internet-writer.ts'

const WRITER = fileURLToPath(new URL('./internet-writer.ts', import.meta.url))

/** Starts a client on a host. @returns a function that ends it and gives the milliseconds of each write */
export async function startWriter(host: Host, job: WriterJob): Promise<() => Promise<number[]>> {
  const child = host.spawn([process.execPath, WRITER, JSON.stringify(job)])
  const result = ended(child)
  await Promise.race([once(child.stdout, 'data'), result])
  return async () => {
    child.stdin.on('error', () => undefined).end()
    const { code, stdout, stderr } = await result
    if (code !== 0) throw new Error(`a write on ${host.name} failed: ${stderr}`)
    return JSON.parse(stdout) as number[]
  }
}

/** A write of 256 bytes through the node of this host. */
export async function labelWrite(host: Host): Promise<WriterJob> {
  const read = async (file: string) => (await readFile(join(host.path, file), 'utf8')).trim()
  return {
    url: `${await read('api')}/api/v1/members/label`,
    headers: { authorization: `Bearer ${await read('api.token')}` },
    body: { peer: await peerIdOf(host), key: 'k', value: VALUE },
  }
}

export async function leading(hosts: Host[]): Promise<Host> {
  const name = await eventually('a leader', () => leaderOf(hosts[0]!))
  return hosts.find((host) => host.name === name)!
}

/** Starts a program whose output nobody reads. It ends with the test network. */
export function startQuietly(host: Host, command: string[], env: NodeJS.ProcessEnv = {}): void {
  const child = host.spawn(command, { env })
  child.stdout.resume()
  child.stderr.resume()
}
