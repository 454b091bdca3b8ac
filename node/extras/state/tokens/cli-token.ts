import { InvalidArgumentError, type Command } from 'commander'
import { seriesKey } from '../../../../protocols/readings/series.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { durationArgument, examples, pairArgument, repeatedArgument, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { counted, printable, table } from '../../../base/cli/text.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import { withCertificate } from './cli-certificate.ts'
import { covers, describeRights, parseRights, rightText } from '../../../base/http/right-list.ts'
import { createToken, listActions, listTokens, refreshToken, revokeToken, type IssuedToken } from './routes.ts'
import { narrowToken, readToken } from './token.ts'

const YEAR_SECONDS = 365 * 86_400

interface CreateOptions {
  allow: string[]
  where?: Record<string, string>
  for?: number
  renewFor?: number
  certificate?: string
  newAuthority?: true
}

export const register: Register = (program, io) => {
  const token = program.command('token').description('give programs limited access to the cell')
  examples(token, 'kairos token create shop --allow name.set:shop- --for 1h', 'kairos token ls')
  registerCreate(token, io)
  registerNarrow(token, io)
  registerShow(token, io)
  routeVerb(token, io, listTokens, {
    name: 'ls',
    description: 'list the tokens of the cell',
    examples: ['kairos token ls', 'kairos token ls --json'],
    text: ({ tokens }) =>
      table(
        ['SUBJECT', 'ID', 'STATE', 'EXPIRES', 'ISSUER', 'RIGHTS'],
        tokens.map((row) => [row.subject, row.id, row.state, shortTime(row.expires), row.issuer, row.rights.join(' ')]),
      ),
  })
  routeVerb(token, io, listActions, {
    examples: ['kairos token actions'],
    text: ({ actions }) => actions.map((one) => `${one.action}${one.takesPrefix ? '[:PREFIX]' : ''}`).join('\n'),
  })
  const refresh = token
    .command('refresh [token]')
    .description('renew a token that was created with --renew-for, and print the new one')
    .option('--certificate <directory>', 'also write a new client certificate there, in place of the old one')
    .action(async (given: string | undefined, options: { certificate?: string }) => {
      const client = createClient({ ...io, flags: { ...io.flags, token: tokenOf(io, given) } })
      const place = { directory: options.certificate, replaces: true }
      await printToken(io, await withCertificate(io, place, (params) => client.ask(refreshToken, params)))
    })
  examples(refresh, 'kairos token refresh "$TOKEN"')
  routeVerb(token, io, revokeToken, {
    description: 'revoke the tokens of a subject, or one token (or its id), with all tokens made from them',
    examples: ['kairos token revoke shop', 'kairos token revoke 5f0c2a9e41d7b368'],
    meant: async ({ name }) => ({ name: name.length > 150 ? readToken(name.trim()).id : name }),
    text: ({ subject, revoked }) =>
      `revoked ${counted(revoked, 'token')} of ${subject}, with all narrowed and renewed copies`,
  })
}

function oneTag(text: string, before: Record<string, string> | undefined): Record<string, string> {
  if (before === undefined) return pairArgument(text)
  throw new InvalidArgumentError('A right can name only one tag.')
}

function forSeries(allow: readonly string[], where: Record<string, string>): string[] {
  const ofReadings = allow.filter((right) => right.startsWith('readings.'))
  if (ofReadings.length === 0 || !ofReadings.every((right) => /^readings\.(read|forget):[^/]+$/.test(right)))
    throw new CodedError('E_USAGE', '--where needs a right to read or to forget the readings of one signal', {
      hint: 'write, for example, --allow readings.read:home --where room=kitchen',
    })
  return allow.map((right) => (ofReadings.includes(right) ? `${right}/${seriesKey(Object.entries(where))},` : right))
}

function registerCreate(token: Command, io: Io): void {
  const command = token
    .command('create')
    .argument('<subject>', 'a name for the program that gets the token')
    .description('issue a token for a program, and print it')
    .requiredOption(
      '--allow <right>',
      `ACTION or ACTION:PREFIX; repeat it (see ${kairos('token actions')})`,
      repeatedArgument,
    )
    .option('--where <tag=value>', 'limit a right such as readings.read:home to the series with this tag', oneTag)
    .option(
      '--for <duration>',
      'how long the token is valid; one day by default, or a year with --certificate',
      durationArgument,
    )
    .option('--renew-for <duration>', 'how long the holder may keep renewing the token', durationArgument)
    .option(
      '--certificate <directory>',
      'also write a client certificate that stands for the token, for etcd’s clients',
    )
    .option(
      '--new-authority',
      'replace the cell’s certificate authority after a theft; all clients then need the new ca.crt',
    )
    .action(async (subject: string, options: CreateOptions) => {
      const { renewFor: renewForSeconds, certificate: directory, newAuthority } = options
      const allow = options.where === undefined ? options.allow : forSeries(options.allow, options.where)
      if (newAuthority && directory === undefined)
        throw new CodedError('E_USAGE', '--new-authority needs --certificate', {
          hint: 'the new ca.crt is written there',
        })
      // A program that reads a certificate from a file does not renew it, and would stop working after a day.
      const forSeconds =
        options.for ?? (directory !== undefined && renewForSeconds === undefined ? YEAR_SECONDS : undefined)
      const issued = await withCertificate(io, { directory, replaces: false }, (params) =>
        createClient(io).ask(createToken, { subject, allow, forSeconds, renewForSeconds, newAuthority, ...params }),
      )
      await printToken(io, issued)
      if (allow.some((right) => right.endsWith('*'))) io.note('A prefix is no pattern: its * matches only a star.')
    })
  spelled(command, { forSeconds: '--for', renewForSeconds: '--renew-for' })
  examples(
    command,
    'kairos token create site --allow name.set:site- --allow content.add --for 1h',
    'kairos token create dashboard --allow pin.read --for 1h --renew-for 90d',
    'kairos token create kube --allow kv.read --allow kv.write --certificate kube-pki',
  )
}

function registerNarrow(token: Command, io: Io): void {
  const command = token
    .command('narrow [token]')
    .description('make a token with fewer rights or an earlier expiry; this needs no node')
    .option('--only <right>', 'keep only this ACTION or ACTION:PREFIX; repeat it', repeatedArgument)
    .option('--for <duration>', 'let it expire after this time', durationArgument)
    .action(async (given: string | undefined, options: { only?: string[]; for?: number }) => {
      if (options.only === undefined && options.for === undefined)
        throw new CodedError('E_USAGE', 'no restriction was given', { hint: 'give --only, --for or both' })
      const wide = tokenOf(io, given)
      const grant = readToken(wide)
      if (grant.expires <= machineTime())
        throw new CodedError('E_UNAUTHORIZED', `the token expired at ${new Date(grant.expires).toISOString()}`)
      const only = parseRights(options.only ?? [])
      const lacking = only.find(({ action, prefix }) => !covers(grant.rights, action, prefix))
      if (lacking !== undefined)
        throw new CodedError('E_FORBIDDEN', `the token does not allow ${describeRights([lacking])}`, {
          hint: `narrowing cannot add a right; the token allows ${describeRights(grant.rights)}`,
        })
      const wanted = options.for === undefined ? undefined : Math.ceil(machineTime() / 1000 + options.for) * 1000
      const narrowed = narrowToken(wide, { only, expires: wanted && Math.min(wanted, grant.expires) })
      await printToken(io, { ...termsOf(narrowed), token: narrowed })
    })
  examples(command, 'kairos token narrow "$TOKEN" --only name.set:site-blog --for 5m')
}

function registerShow(token: Command, io: Io): void {
  const command = token
    .command('show [token]')
    .description('say what a token allows; this needs no node, so it does not see a revocation')
    .action(async (given?: string) => {
      const terms = termsOf(tokenOf(io, given))
      const isExpired = Date.parse(terms.expires) <= machineTime()
      await io.document({ ...terms, isExpired }, () => `${sentenceOf(terms)}${isExpired ? ' (expired)' : ''}`)
      if (isExpired) io.exitCode = EXIT.denied
    })
  examples(command, 'kairos token show "$TOKEN"')
}

function tokenOf(io: Io, given = io.flags.token): string {
  if (given !== undefined) return given.trim()
  throw new CodedError('E_USAGE', 'no token was given', { hint: 'give it as an argument, or set KAIROS_TOKEN' })
}

function termsOf(token: string): Omit<IssuedToken, 'token' | 'renewUntil'> & { isNarrowed: boolean } {
  const { id, subject, rights, expires, isNarrowed } = readToken(token)
  return { id, subject, rights: rights.map(rightText), expires: new Date(expires).toISOString(), isNarrowed }
}

/** Only the token goes to stdout, so that `$(…)` captures it. */
async function printToken(io: Io, issued: Omit<IssuedToken, 'renewUntil'>): Promise<void> {
  await io.document(issued, () => issued.token)
  if (io.flags.json !== true) io.note(`${sentenceOf(issued)} (id ${issued.id})`)
}

function sentenceOf({ subject, rights, expires }: Pick<IssuedToken, 'subject' | 'rights' | 'expires'>): string {
  const allowed = rights.map((right) => right.replace(':', ' ')).join(', ') || 'do nothing'
  return printable(`${subject} may ${allowed} until ${shortTime(expires)}`)
}

function shortTime(iso: string): string {
  return iso.replace('.000Z', 'Z')
}
