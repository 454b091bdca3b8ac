import { z } from 'zod'

/** An IPv4 address, or an IPv6 address in brackets, and a port. */
export const LISTEN = /^(?:(\d{1,3}(?:\.\d{1,3}){3})|\[([\da-fA-F:.]+)\]):(\d{1,5})$/

const listener = (what: string) =>
  z
    .strictObject({
      listen: z
        .string()
        .refine(
          (text) => Number(LISTEN.exec(text)?.[3]) <= 65_535,
          'must be an IP address and a port, such as 0.0.0.0:123',
        )
        .exactOptional()
        .describe(`Address and UDP port for ${what}; disabled by default.`),
    })
    .prefault({})

export const section = z
  .strictObject({
    max_jump_s: z
      .number()
      .min(0)
      .default(604_800)
      .describe('The largest forward jump of the clock, downtime included, that needs no confirmation; 0 trusts any.'),
    host_error_ms: z
      .number()
      .positive()
      .max(86_400_000)
      .exactOptional()
      .describe(
        'The most by which this machine’s clock differs from UTC. Without it, the node does not vouch for UTC.',
      ),
    udp: listener('precise measurements between nodes').describe('Measurements of clocks over UDP.'),
    sntp: listener('the SNTP server').describe('An SNTP server that tells mesh time.'),
  })
  .prefault({})
  .describe('The mesh clock, and how far the node trusts the clock of its machine.')

export type TimeConfig = z.output<typeof section>

/** The core opens the clock before features start, so it reads this section itself. */
export function clockConfigOf(config: object): TimeConfig {
  return section.parse(Reflect.get(config, 'time'))
}
