import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples, listArgument, type Register } from '../../../base/cli/program.ts'
import { readText } from '../../../base/cli/read-text.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { table } from '../../../base/cli/text.ts'
import { addChannel, KINDS, listChannels, MAX_TEXT_CHARS, notifyChannel, removeChannel, testChannel } from './routes.ts'
import type { ChannelRow, Destination } from './routes.ts'

type AddFlags = Partial<Record<Destination['kind'], string>> & Omit<Destination, 'kind' | 'url'> & { replace?: true }

export const register: Register = (program, io) => {
  const channel = program.command('channel').description('manage notification channels')
  examples(channel, 'kairos channel add ops --webhook https://hooks.example/x', 'kairos channel ls')
  registerAdd(channel, io)
  routeVerb(channel, io, listChannels, {
    name: 'ls',
    isDefault: true,
    description: 'list the channels, and the messages that wait on this node',
    examples: ['kairos channel ls'],
    ownView: { what: 'channels', roles: ['light', 'witness'] },
    text: ({ channels }, _width, _given, role) =>
      channels.length === 0
        ? `${role ? 'This node has' : 'There are'} no channels. Add one with ${kairos('channel add')}.`
        : table(['NAME', 'KIND', 'HOST', 'QUEUED', 'STATE'], channels.map(rowOf)),
  })
  routeVerb(channel, io, testChannel, {
    description: 'send a test message, and wait for the receiver',
    examples: ['kairos channel test ops'],
    text: ({ name }) => `${name} accepted the test`,
  })
  routeVerb(channel, io, notifyChannel, {
    name: 'send',
    description: 'queue a message; give - to read its text from stdin',
    examples: ['kairos channel send ops "The backup is done." --title Backup'],
    meant: async (given) =>
      given.text === '-' ? { ...given, text: (await readText(io, '-', 4 * MAX_TEXT_CHARS)).trimEnd() } : given,
    text: (queued) => `queued for ${queued.channel}`,
  })
  routeVerb(channel, io, removeChannel, {
    name: 'rm',
    examples: ['kairos channel rm ops'],
    text: ({ name }) => `removed the channel ${name}`,
  })
}

function registerAdd(parent: Command, io: Io): void {
  const command = parent
    .command('add')
    .description('add a channel; a URL or key that is given as @FILE is read from that file')
    .argument('<name>', 'the name of the channel')
    .option('--webhook <url>', 'post signed JSON in the format of Alertmanager’s webhooks')
    .option('--alertmanager <url>', 'an Alertmanager')
    .option('--slack <url>', 'an incoming webhook of Slack')
    .option('--ntfy <url>', 'a topic of ntfy')
    .option('--matrix <url>', 'a Matrix homeserver; needs --room and --access-token')
    .option('--signal <url>', 'a REST bridge of Signal; needs --number and --recipients')
    .option('--whatsapp <url>', 'a phone number in WhatsApp’s Cloud API; needs --recipients and --access-token')
    .option('--heartbeat <url>', 'let each node request this URL once a minute; {node} stands for its name')
    .option('--access-token <token>', 'a bearer token for the receiver')
    .option('--secret <key>', 'the key that signs a webhook; by default a new one')
    .option('--room <id>', 'the id of a Matrix room, such as !abc:example.org')
    .option('--number <number>', 'the Signal account that sends')
    .option('--recipients <a,b>', 'Signal numbers or group ids, or WhatsApp numbers', listArgument)
    .option('--replace', 'replace a channel of this name')
    .action(async (name: string, flags: AddFlags) => {
      const [kind, other] = KINDS.filter((one) => flags[one] !== undefined)
      if (kind === undefined || other !== undefined)
        throw new CodedError('E_USAGE', `give exactly one of ${KINDS.map((one) => `--${one}`).join(', ')}`)
      const read = async (text?: string): Promise<string | undefined> =>
        text?.startsWith('@') ? (await readText(io, text.slice(1), 4096)).trim() : text
      const { room, number, recipients, replace } = flags
      const keys = { accessToken: await read(flags.accessToken), secret: await read(flags.secret) }
      const params = { name, kind, url: (await read(flags[kind]))!, ...keys, room, number, recipients, replace }
      const added = await createClient(io).ask(addChannel, params)
      const secret = added.secret === null ? '' : `\nIts signing secret is shown only once: ${added.secret}`
      await io.document(added, () => (io.flags.quiet ? (added.secret ?? '') : `added the channel ${name}${secret}`))
    })
  examples(
    command,
    'kairos channel add ops --webhook https://hooks.example/x',
    'kairos channel add pager --alertmanager http://127.0.0.1:9093',
    "kairos channel add room --matrix https://matrix.example --room '!abc:example.org' --access-token @token.txt",
  )
}

function rowOf({ name, kind, host, queued, delivered, problem }: ChannelRow): string[] {
  return [
    name,
    kind,
    host,
    `${queued}`,
    problem ?? (delivered === null ? 'nothing sent yet' : `delivered ${delivered}`),
  ]
}
