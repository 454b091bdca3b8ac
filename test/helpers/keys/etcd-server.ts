import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { holdPort } from '../ports.ts'
import { eventually } from '../processes.ts'

/** @throws if the program is not on the PATH */
export function requireEtcdProgram(name: string): void {
  if (spawnSync(name, ['--help']).error === undefined) return
  throw new Error(`${name} is not on the PATH; Debian has it in the packages etcd-server and etcd-client`)
}

/** Starts a real etcd of one member on loopback. It serves `secureUrl` too if the flags give it a certificate. */
export async function startEtcd(directory: string, flags: string[] = []) {
  requireEtcdProgram('etcd')
  const ports = await Promise.all([holdPort(0), holdPort(0), holdPort(0)])
  await Promise.all(ports.map(({ release }) => release()))
  const [url, peer] = ports.map(({ port }) => `http://127.0.0.1:${port}`)
  const secureUrl = `https://127.0.0.1:${ports[2].port}`
  const urls = flags.includes('--cert-file') ? `${url},${secureUrl}` : url
  const client = ['--listen-client-urls', urls, '--advertise-client-urls', url, ...flags]
  const peers = [
    '--listen-peer-urls',
    peer,
    '--initial-advertise-peer-urls',
    peer,
    '--initial-cluster',
    `default=${peer}`,
  ]
  const child = spawn('etcd', ['--data-dir', directory, ...client, ...peers], { stdio: 'ignore' })
  const ended = once(child, 'exit')
  const stop = async () => void (child.kill('SIGKILL'), await ended)
  const isHealthy = async () => (await fetch(`${url}/health`).catch(() => undefined))?.ok
  await eventually('etcd is healthy', isHealthy).catch(async (error) => {
    await stop()
    throw error
  })
  return { url, secureUrl, stop }
}
