import { subscribe } from 'node:diagnostics_channel'
import { readdir, readFile, readlink } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { RealCell } from '../helpers/cell/cell.ts'
import type { Figure, Report } from './figure.ts'

/** A node's first half minute is spent on compiling and on meeting its peers. */
const SETTLE_MS = 30_000
/** One tick of low power. */
const WINDOW_MS = 60_000
const LOOKS = 12
const POWERS = ['normal', 'low']

/** Two idle light nodes run beside each other in a cell of three, one of them in low power. It needs Linux. */
export async function benchUpkeep(): Promise<Report> {
  const sockets: Socket[] = []
  for (const channel of ['net.server.socket', 'net.client.socket'])
    subscribe(channel, ({ socket }) => sockets.push(socket))
  const cell = await RealCell.of(3)
  try {
    const lights = []
    for (const power of POWERS) {
      const ticket = (await cell.stage.did('a', ['invite', '--role', 'light', '--allow', 'all', '-q'])).trim()
      await cell.stage.did(power, ['join', ticket, '--name', power, '--profile', 'test'])
      const { child } = await cell.stage.runApart(power, [], { env: { KAIROS_POWER: power } })
      lights.push(new Meter(child.pid!, sockets))
    }
    await delay(SETTLE_MS)
    for (const light of lights) await light.begin()
    for (let look = 0; look < LOOKS; look++) {
      await delay(WINDOW_MS / LOOKS)
      for (const light of lights) await light.notePorts()
    }
    const [normal, low] = await Promise.all(lights.map((light) => light.used()))
    const figures = [
      ...compared('CPU', 'ms a minute', normal.cpuMs, low.cpuMs),
      ...compared('traffic', 'bytes a minute', normal.bytes, low.bytes),
    ]
    return { figures, remarks: ['Traffic is the TCP payload that a light node exchanges with the three full nodes.'] }
  } finally {
    await cell.close()
  }
}

function compared(what: string, unit: string, normal: number, low: number): Figure[] {
  const baseline = `${what} of an idle light node`
  return [
    { name: baseline, value: normal, unit },
    { name: `${what} in low power`, value: low, unit, baseline, target: `≤ ${Math.floor(normal / 4)}` },
  ]
}

/** Measures another process: its CPU time, and its traffic with the sockets of this process. */
class Meter {
  readonly #pid: number
  readonly #sockets: Socket[]
  readonly #own = new Map<Socket, number>()
  #cpuMs = 0

  constructor(pid: number, sockets: Socket[]) {
    this.#pid = pid
    this.#sockets = sockets
  }

  async begin(): Promise<void> {
    await this.notePorts()
    for (const socket of this.#own.keys()) this.#own.set(socket, socket.bytesRead + socket.bytesWritten)
    this.#cpuMs = await this.#readCpuMs()
  }

  async notePorts(): Promise<void> {
    const files = `/proc/${this.#pid}/fd`
    const open = await Promise.all((await readdir(files)).map((fd) => readlink(`${files}/${fd}`).catch(() => '')))
    const ports = (await readFile('/proc/net/tcp', 'latin1'))
      .split('\n')
      .map((line) => line.trim().split(/\s+/))
      .filter((columns) => open.includes(`socket:[${columns[9]}]`))
      .map((columns) => Number.parseInt(columns[1].split(':')[1], 16))
    for (const socket of this.#sockets)
      if (ports.includes(socket.remotePort) && !this.#own.has(socket)) this.#own.set(socket, 0)
  }

  async used(): Promise<{ cpuMs: number; bytes: number }> {
    const bytes = [...this.#own].reduce(
      (sum, [socket, before]) => sum + socket.bytesRead + socket.bytesWritten - before,
      0,
    )
    return { cpuMs: (await this.#readCpuMs()) - this.#cpuMs, bytes }
  }

  async #readCpuMs(): Promise<number> {
    const threads = `/proc/${this.#pid}/task`
    const stats = await Promise.all(
      (await readdir(threads)).map((id) => readFile(`${threads}/${id}/schedstat`, 'latin1')),
    )
    return stats.reduce((sum, stat) => sum + Number.parseInt(stat, 10) / 1e6, 0)
  }
}
