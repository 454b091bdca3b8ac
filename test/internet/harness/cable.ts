import type { ChildProcess } from 'node:child_process'
import { join } from 'node:path'
import { eventually } from '../../helpers/processes.ts'
import type { Namespace } from './namespace.ts'

/** Where a cable is plugged in: the bridge `switch` of a namespace, whose own address ends in 1. */
export interface Segment {
  namespace: Namespace
  /** The first three bytes of its IPv4 addresses. */
  subnet: string
  /** A directory for the files of the test. */
  directory: string
}

/** The link between a machine's interface `eth0` and a segment. */
export class Cable {
  readonly #machine: Namespace
  readonly #segment: Segment
  /** The name of the segment's end of the cable. */
  readonly #port: string
  #number: number
  #delayer: ChildProcess | undefined
  #delays = 0

  private constructor(machine: Namespace, segment: Segment, number: number) {
    this.#machine = machine
    this.#segment = segment
    this.#port = `port${number}`
    this.#number = number
  }

  /** @param number - the last byte of the machine's address */
  static async plug(machine: Namespace, segment: Segment, number: number, hasIpv4 = true): Promise<Cable> {
    const cable = new Cable(machine, segment, number)
    await segment.namespace.sh(
      `ip link add ${cable.#port} master switch up type veth peer name eth0 netns ${machine.id}`,
    )
    await machine.sh('ip link set eth0 up')
    if (hasIpv4) await cable.renumber(number)
    return cable
  }

  /** The machine's IPv4 address. */
  get address(): string {
    return `${this.#segment.subnet}.${this.#number}`
  }

  /** Replaces the machine's IPv4 address by the one that ends in `number`. New machines take numbers from 10 up. */
  async renumber(number: number): Promise<void> {
    this.#number = number
    await this.#machine.sh(
      'ip -4 address flush dev eth0',
      `ip address add ${this.address}/24 dev eth0`,
      `ip route replace default via ${this.#segment.subnet}.1`,
    )
  }

  /** Drops this share of the packets that arrive at the machine; 100 cuts it off silently and 0 ends the loss. */
  async lose(percent: number): Promise<void> {
    const chance = percent >= 100 ? '' : `numgen random mod 100 < ${percent}`
    await this.#machine.sh(
      `nft 'add table inet lossy; add chain inet lossy input { type filter hook prerouting priority -300; }'`,
      `nft 'flush chain inet lossy input; add rule inet lossy input iifname "eth0" ${chance} drop'`,
    )
  }

  /** Delays each direction by `oneWayMs`; 0 ends the delay. A small program does the work, because not every kernel has netem. */
  async delay(oneWayMs: number): Promise<void> {
    const { namespace, directory } = this.#segment
    this.#delayer?.kill('SIGKILL')
    if (oneWayMs === 0) return void (await namespace.sh(`ip link set ${this.#port} master switch`))
    const name = `${this.#port}-${++this.#delays}`
    const [bridge, inner, outer] = [`b${name}`, `i${name}`, `o${name}`]
    const program = join(directory, `delay-${this.#segment.subnet}-${name}`)
    // machine - port - bridge - inner tap - delay line - outer tap - switch
    await namespace.sh(
      `gcc -O2 -o '${program}' '${join(import.meta.dirname, 'delay-line.c')}'`,
      `ip link add ${bridge} up type bridge`,
      ...[inner, outer].map((tap) => `ip tuntap add ${tap} mode tap && ip link set ${tap} txqueuelen 10000 up`),
      `ip link set ${inner} master ${bridge}`,
      `ip link set ${outer} master switch`,
    )
    this.#delayer = namespace.spawn([program, inner, outer, String(oneWayMs)])
    this.#delayer.stderr!.resume()
    for (const tap of [inner, outer])
      await eventually('the delay line is up', async () => /LOWER_UP/.test(await namespace.sh(`ip link show ${tap}`)))
    await namespace.sh(`ip link set ${this.#port} master ${bridge}`)
  }
}
