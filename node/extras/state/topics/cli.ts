import { Option, type Command } from 'commander'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { MAX_MESSAGE_BYTES } from '../../../../protocols/topics/index.ts'
import { createClient } from '../../../base/cli/client.ts'
import { readStdin } from '../../../base/cli/input.ts'
import type { Io } from '../../../base/cli/io.ts'
import { countArgument, examples, type Register } from '../../../base/cli/program.ts'
import { readBytes } from '../../../base/cli/read-text.ts'
import { counted, printable } from '../../../base/cli/text.ts'
import { LF } from '../../../base/text/lines.ts'
import { messageFor, publishLines } from './lines.ts'
import { publishMessages, subscribe } from './routes.ts'

export const register: Register = (program, io) => {
  const topic = program.command('topic').description('send messages across the mesh, at most once')
  examples(topic, "kairos topic sub 'sensors.>'", 'kairos topic pub sensors.kitchen 21.5')
  registerPub(topic, io)
  registerSub(topic, io)
}

function registerPub(parent: Command, io: Io): void {
  const command = parent
    .command('pub')
    .description('publish a message to those who are subscribed now')
    .argument('<subject>', 'words that are separated by dots')
    .argument('[message]', 'at most 64 KiB; the default is stdin')
    .option('--lines', 'publish each line of stdin as a message; a refused line is named and skipped')
    .option('--local', 'deliver only to subscribers on this node, without the rate limit')
    .action(async (subject: string, message: string | undefined, { lines, local }: { lines?: true; local?: true }) => {
      if (lines && message !== undefined) throw new CodedError('E_USAGE', 'give either a message or --lines')
      const client = createClient(io)
      const publish = (messages: ReturnType<typeof messageFor>[]) => client.ask(publishMessages, { messages, local })
      let published = 1
      if (lines) published = await publishLines(subject, readStdin(io), { publish, note: (text) => io.note(text) })
      else {
        const bytes = message === undefined ? await readBytes(io, '-', MAX_MESSAGE_BYTES) : Buffer.from(message)
        await publish([messageFor(subject, bytes)])
      }
      const text = `published ${counted(published, 'message')}`
      await io.document({ published }, () => (io.flags.quiet ? '' : text))
    })
  examples(command, 'kairos topic pub sensors.kitchen 21.5', 'kairos topic pub logs.web --lines --local')
}

function registerSub(parent: Command, io: Io): void {
  const command = parent
    .command('sub')
    .description('print the messages that are published from now on')
    .argument('<subject>', 'a subject in which * stands for one word, and a final > for one or more')
    .option('-n, --count <n>', 'stop after this many messages', countArgument(1))
    .addOption(new Option('--raw', 'write only the data, unchanged, with a line break after each message'))
    .action(async (subject: string, { count = Infinity, raw }: { count?: number; raw?: true }) => {
      let seen = 0
      for await (const row of createClient(io).rows(subscribe, { subject })) {
        if (row.type === 'subscribed') {
          io.note(`ready: subscribed to ${subject}`)
          continue
        }
        if (raw && !io.flags.json) await io.write(Buffer.concat([Buffer.from(row.data, row.encoding), Buffer.of(LF)]))
        else
          await io.row(row, () =>
            printable(`${row.subject} ${row.encoding ? 'base64:' : ''}${row.data.replace(/\r?\n?$/, '')}`),
          )
        if (++seen >= count) return
      }
      throw new CodedError('E_STOPPING', 'the node ended the subscription')
    })
  examples(command, "kairos topic sub 'sensors.>'", "kairos topic sub 'sensors.*.temperature' --count 1 --json")
}
