/** The verbs that make, list, revoke and use recovery keys. */
import type { Command } from 'commander'
import { kairos } from '../../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../../protocols/shared/errors.ts'
import { createClient } from '../../../../../base/cli/client.ts'
import { advise, type Io } from '../../../../../base/cli/io.ts'
import { examples } from '../../../../../base/cli/program.ts'
import { routeFlags, routeVerb } from '../../../../../base/cli/route-verb.ts'
import { printable, table } from '../../../../../base/cli/text.ts'
import { EXIT } from '../../../../../base/host/error-kinds.ts'
import { readKey } from '../../../../../base/age/read-key.ts'
import { checkKeyPlace, deliverKey } from '../key-file.ts'
import { addFolderKey, listFolderKeys, revokeFolderKey } from '../key-routes.ts'
import { addFolder, recoverFolder } from '../routes.ts'
import { recoveredText } from '../text.ts'
import { typedPath } from '../../../../../base/system/names.ts'

/** Other paths stay as they were typed, for the messages and because `-` is no file. */
const keyPath = (file: string): string => (file.startsWith('~') ? typedPath(file) : file)
const KEY_FILE = [
  '--key-file <file>',
  'write the recovery key to this new file instead of printing it',
  keyPath,
] as const

export function addVerb(folder: Command, io: Io): void {
  const command = folder.command('add').description('make a directory an encrypted folder with a new recovery key')
  const paramsOf = routeFlags(command, addFolder, { arguments: ['directory'], flags: { with: { value: 'cells' } } })
  command.option(...KEY_FILE).action(async (...typed: unknown[]) => {
    const [client, given, { keyFile }] = [createClient(io), paramsOf(typed), command.opts<{ keyFile?: string }>()]
    await checkKeyPlace(client, keyFile, typedPath(given.directory))
    const added = await client.ask(addFolder, { ...given, directory: typedPath(given.directory) })
    await deliverKey(io, keyFile, added, added.recoveryKey)
    const { name, directory } = added
    if (io.flags.json === undefined)
      advise(
        io,
        printable(`${directory} is now the folder ${name}. Follow it with ${kairos(`folder status ${name}`)}.`),
      )
  })
  examples(command, 'kairos folder add ~/Photos --with beta --key-file photos.key')
}

export function recoverVerb(folder: Command, io: Io): void {
  const command: Command = routeVerb(folder, io, recoverFolder, {
    name: 'recover',
    arguments: ['directory'],
    flags: { key: { value: 'file' }, at: { value: 'when' } },
    description: 'get a folder back from its hosts, with the file that holds a recovery key',
    examples: ['kairos folder recover ~/Photos --key-file photos.key'],
    async meant(given) {
      const { key, keyFile = key } = command.opts<{ key?: string; keyFile?: string }>()
      if (keyFile === undefined)
        throw new CodedError('E_USAGE', 'the recovery key is missing', { hint: 'give --key-file FILE' })
      return { ...given, directory: typedPath(given.directory), key: await readKey(io, keyPath(keyFile)) }
    },
    text(done) {
      for (const line of done.warnings) io.note(printable(line))
      advise(io, `To sync these files again, run ${kairos('folder add DIRECTORY --key-file NEW_FILE')}.`)
      return recoveredText(done)
    },
    exitCode: ({ isComplete, skipped }) => (isComplete === false || skipped.length > 0 ? EXIT.error : EXIT.ok),
  }).option('--key-file <file>', 'the file that holds a recovery key, or - for standard input')
  const key = command.options.find(({ long }) => long === '--key')!
  key.makeOptionMandatory(false).conflicts('keyFile').description = 'the same as --key-file'
}

export function keyVerbs(folder: Command, io: Io): void {
  const group = folder.command('key').description('issue, list and revoke further recovery keys')
  examples(group, 'kairos folder key add photos --key-file spare.key', 'kairos folder key ls photos')
  const add = group.command('add').description('issue a further recovery key; the others keep working')
  routeFlags(add, addFolderKey)
  add.option(...KEY_FILE).action(async (name: string, { keyFile }: { keyFile?: string }) => {
    const client = createClient(io)
    await checkKeyPlace(client, keyFile)
    const made = await client.ask(addFolderKey, { name })
    await deliverKey(io, keyFile, made, `# id: ${made.key}\n${made.recoveryKey}`)
    if (io.flags.json === undefined) io.note(`The id of the key is ${made.key}.`)
  })
  examples(add, 'kairos folder key add photos --key-file spare.key')
  routeVerb(group, io, listFolderKeys, {
    name: 'ls',
    description: 'list the recovery keys of a folder',
    examples: ['kairos folder key ls photos'],
    text: ({ keys }) =>
      table(
        ['KEY', 'ISSUED', 'BY'],
        keys.map(({ key, issued, issuer, issuerName }) => [key, issued ?? '-', printable(issuerName ?? issuer ?? '-')]),
      ),
  })
  routeVerb(group, io, revokeFolderKey, {
    name: 'revoke',
    examples: ['kairos folder key revoke photos 3f9a1c0b77de'],
    warning: ({ name, key }) => `The key ${key} will no longer recover ${name}.`,
    text({ key, warnings }) {
      for (const line of warnings) io.note(printable(line))
      return printable(`the recovery key ${key} is revoked`)
    },
  })
}
