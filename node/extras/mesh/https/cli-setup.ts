import { createInterface } from 'node:readline/promises'
import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { confirm, canAsk } from '../../../base/cli/confirm.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { examples } from '../../../base/cli/program.ts'
import { routeFlags } from '../../../base/cli/route-verb.ts'
import { printable } from '../../../base/cli/text.ts'
import type { GivenParams } from '../../../base/http/route.ts'
import { setUpHttps } from './routes.ts'

type Given = GivenParams<typeof setUpHttps>

export function registerSetup(parent: Command, io: Io): void {
  const command = parent
    .command('setup')
    .description('open the public port and get a certificate, by default from Let’s Encrypt')
  const paramsOf = routeFlags(command, setUpHttps, { arguments: ['name'] })
  command.action(async (...given: unknown[]) => {
    const done = await setUp(io, paramsOf(given))
    await io.document(done, () => done.url)
    advise(io, `${kairos('invite --folder NAME --phone')} invites a phone.`)
  })
  examples(command, 'kairos https setup', 'kairos https setup home.example.org --upnp --agree')
}

/** `invite --phone` calls this on a terminal when the cell has no public port. */
export async function offer(io: Io): Promise<void> {
  await confirm(
    io,
    `A phone needs HTTPS, which this cell does not have yet. ${kairos('https setup')} can set it up now, and contacts a certificate authority for that.`,
  )
  await setUp(io, {})
}

async function setUp(io: Io, typed: Given) {
  const client = createClient(io)
  const given = typed.agree === true || !canAsk(io) ? typed : await completed(io, typed)
  const plan = await client.ask(setUpHttps, { ...given, agree: false })
  const terms = printable(`The authority’s terms: ${plan.terms ?? 'it names none'}`)
  for (const step of [...plan.steps.map(printable), terms]) io.note(step)
  if (given.agree !== true && !canAsk(io))
    throw new CodedError('E_USAGE', `the certificate authority needs your agreement. ${terms}`, {
      hint: 'read them, and run the command again with --agree',
    })
  if (given.agree !== true) await confirm(io, 'By going on you agree to these terms.')
  const done = await client.ask(setUpHttps, { ...given, agree: true })
  for (const step of done.steps) if (!plan.steps.includes(step)) io.note(printable(step))
  return done
}

/** Asks for what was not typed. */
async function completed(io: Io, given: Given): Promise<Given> {
  const lines = createInterface({ input: io.stdin, output: io.stderr, terminal: false })
  const closed = new Promise<string>((resolve) => lines.once('close', () => resolve('')))
  const ask = async (question: string) =>
    (await Promise.race([lines.question(question, { signal: io.signal }), closed])).trim()
  try {
    const name = given.name ?? (await ask('A name that leads to your home, or nothing to use its address: '))
    const upnp =
      given.upnp ?? /^y(es)?$/i.test(await ask('May the node ask your router to forward port 443 to it? [y/N] '))
    return { ...given, ...(name !== '' && { name }), upnp }
  } finally {
    lines.close()
  }
}
