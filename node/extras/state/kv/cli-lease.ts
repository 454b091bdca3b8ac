import { setTimeout as delay } from 'node:timers/promises'
import type { Command } from 'commander'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { durationArgument, examples } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable } from '../../../base/cli/text.ts'
import { getLease, grantLease, listLeases, renewLease, revokeLease } from './routes.ts'

const ID = '694d77aa9e38260f'
/** Also keeps the pause of a long lease within the range of a timer. */
const LONGEST_PAUSE_MS = 3_600_000

export function renewalPauseMs(ttl: number): number {
  return Math.min((ttl * 1000) / 3, LONGEST_PAUSE_MS)
}

export function registerLeases(kv: Command, io: Io): void {
  const lease = kv.command('lease').description('manage leases, whose keys are deleted unless the lease is renewed')
  examples(lease, 'kairos kv lease grant --for 30s', 'kairos kv lease ls')
  const grant: Command = lease
    .command('grant')
    .argument('[ttl]', 'the same as --for', durationArgument)
    .option('--for <duration>', 'how long the lease lasts without a renewal (30s, 5m)', durationArgument)
    .description('create a lease and print its id')
    .action(async (given: number | undefined, flags: { for?: number }) => {
      const ttl = flags.for ?? given
      if (ttl === undefined) return grant.error("error: required option '--for <duration>' not specified")
      const document = await createClient(io).ask(grantLease, { ttl: Math.ceil(ttl) })
      await io.document(document, () => document.id)
    })
  examples(grant, 'kairos kv lease grant --for 30s')
  const renew = lease
    .command('renew <id>')
    .description('reset the remaining time of a lease to its TTL')
    .option('--keep', 'keep renewing the lease until interrupted')
    .action(async (id: string, { keep }: { keep?: true }) => {
      for (const client = createClient(io); ;) {
        const document = await client.ask(renewLease, { id })
        await (keep ? io.row : io.document)(document, () => `lease ${document.id} is renewed for ${document.ttl} s`)
        if (!keep) return
        await delay(renewalPauseMs(document.ttl), undefined, { signal: io.signal })
      }
    })
  examples(renew, `kairos kv lease renew ${ID} --keep`)
  routeVerb(lease, io, getLease, {
    name: 'show',
    description: 'show the remaining time of a lease, and its keys',
    examples: [`kairos kv lease show ${ID}`],
    text: ({ id, ttl, grantedTtl, keys }) =>
      [`lease ${id} has ${ttl} of ${grantedTtl} s left`, ...keys.map(printable)].join('\n'),
  })
  routeVerb(lease, io, listLeases, {
    name: 'ls',
    description: 'list the ids of the leases',
    examples: ['kairos kv lease ls'],
    text: ({ leases }) => leases.join('\n'),
  })
  routeVerb(lease, io, revokeLease, {
    description: 'end a lease and delete its keys',
    examples: [`kairos kv lease revoke ${ID}`],
    text: ({ id }) => `lease ${id} is revoked`,
  })
}
