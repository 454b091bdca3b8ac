import { InvalidArgumentError, Option, type Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { createClient } from '../../../base/cli/client.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import {
  countArgument,
  durationArgument,
  examples,
  pairArgument,
  repeatedArgument,
  type Register,
} from '../../../base/cli/program.ts'
import { readText } from '../../../base/cli/read-text.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { counted, printable, table } from '../../../base/cli/text.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { CPU_MS, MAX_CPU_MS } from './limits.ts'
import * as route from './routes.ts'

const FOLLOW_MS = 500
const MAX_SECRET_BYTES = 16_384
const FILE_HELP = 'a script whose default export has fetch(request, env)'

interface Flags {
  allow?: string[] | false
  env?: Record<string, string>
  secret?: Record<string, string>
  assets?: string
  kv?: Record<string, string>
  cpu?: number
}

function cpuArgument(text: string): number {
  const ms = Math.round(durationArgument(text) * 1000)
  if (ms < CPU_MS || ms > MAX_CPU_MS) throw new InvalidArgumentError('It must be between 1s and 30s.')
  return ms
}

export const register: Register = (program, io) => {
  const group = program.command('function').description('publish scripts that answer HTTP requests')
  examples(
    group,
    'kairos function dev shop.ts',
    'kairos function deploy shop shop.ts --allow kv.read:shop/',
    'kairos function url shop',
  )
  registerDev(group, io)
  registerDeploy(group, io)
  registerViews(group, io)
  registerLogs(group, io)
  routeVerb(group, io, route.rollBackFunction, {
    arguments: ['name', 'version'],
    examples: ['kairos function rollback shop', 'kairos function rollback shop 3'],
    text: publishedText,
  })
  routeVerb(group, io, route.removeFunction, {
    name: 'rm',
    description: 'remove a function, and delete its versions and secrets',
    examples: ['kairos function rm shop'],
    warning: ({ name }) => printable(`All versions and secrets of ${name} will be deleted.`),
    text: ({ name, versions }) => `removed ${name} and its ${counted(versions, 'version')}`,
  })
}

function settingFlags(command: Command): Command {
  return spelled(command, { secrets: '--secret' })
    .option(
      '--allow <right>',
      'grant a right, such as kv.read:shop/ or fetch:https://api.example/; may be repeated',
      repeatedArgument,
    )
    .option('--assets <directory>', 'static files, which are served before the script is asked')
    .option('--cpu <duration>', 'the processor time of a request, from 1s to 30s; 1s for a new function', cpuArgument)
    .option(
      '--kv <binding=prefix>',
      'a namespace of Workers KV in env, with the rights to the keys below the prefix; may be repeated',
      pairArgument,
    )
    .option('--env <key=value>', 'a variable in env; may be repeated', pairArgument)
    .option(
      '--secret <key=@file>',
      'a secret in env, from a file or from stdin (@-); may be repeated',
      // `pairArgument` would print a secret that was typed here by mistake.
      (text, before: Flags['secret']) => ({ ...before, [text.split('=')[0]!]: text }),
    )
}

/** A value on the command line would stay in the shell's history, so it is refused, and not repeated in the error. */
async function readSecrets(io: Io, given: Flags['secret'] = {}): Promise<Record<string, string>> {
  const secrets: Record<string, string> = {}
  for (const text of Object.values(given)) {
    const [, key, file] = /^(\w+)=@(.+)$/.exec(text) ?? []
    if (key === undefined || file === undefined)
      throw new CodedError('E_USAGE', 'a secret must come from a file', {
        hint: 'write --secret KEY=@FILE, or KEY=@- for stdin',
      })
    secrets[key] = (await readText(io, file, MAX_SECRET_BYTES)).replace(/\r?\n$/, '')
    if (secrets[key] === '')
      throw new CodedError('E_INVALID_INPUT', `the secret ${key} is empty`, { hint: `check ${file}` })
  }
  return secrets
}

function registerDev(parent: Command, io: Io): void {
  const dev = settingFlags(
    parent.command('dev').description('serve a script on this machine, and reload it when it changes'),
  )
    .argument('<file>', FILE_HELP)
    .option('--port <port>', 'the port on 127.0.0.1; 0 takes a free one', countArgument(0, 65_535), 8787)
    .action(async (file: string, { port, allow, env = {}, secret, assets, kv, cpu }: Flags & { port: number }) => {
      const { develop } = await import('./dev.ts')
      await develop(io, file, {
        port,
        assets,
        kv,
        cpuMs: cpu,
        allow: allow || [],
        env,
        secrets: await readSecrets(io, secret),
      })
    })
  examples(dev, 'kairos function dev shop.ts', 'kairos function dev shop.ts --allow kv.write:shop/ --port 3000')
}

function publishedText({ name, version, from, allow, whenLocked }: route.VersionRow): string {
  const gate = whenLocked === undefined ? '' : `; it answers only during a lock of ${whenLocked}`
  const origin = from === null ? '' : `, a copy of version ${from}`
  return printable(
    `${name} is at version ${version}${origin}, with ${allow.length === 0 ? 'no rights' : `the rights ${allow.join(', ')}`}${gate}`,
  )
}

function registerDeploy(parent: Command, io: Io): void {
  const deploy = settingFlags(parent.command('deploy'))
    .description(
      'publish a new version on every full node; it keeps the earlier rights, variables, secrets and assets unless you give new ones',
    )
    .argument('<name>', 'lower-case letters, digits and hyphens')
    .argument('<file>', FILE_HELP)
    .addOption(new Option('--no-allow', 'take all rights away'))
    .addOption(new Option('--no-assets', 'remove the static files'))
    .option('--when-locked <signal>', 'answer only while the chain reports this signal, or `clocks`, as locked')
    .addOption(new Option('--no-when-locked', 'remove the condition of --when-locked'))
    .option('--unset <key>', 'remove a variable, a secret or a namespace; may be repeated', repeatedArgument)
    .action(
      async (
        name: string,
        file: string,
        {
          allow,
          env = {},
          secret,
          assets,
          kv,
          cpu,
          unset = [],
          whenLocked,
        }: Omit<Flags, 'assets'> & { assets?: string | false; unset?: string[]; whenLocked?: string | false },
      ) => {
        const { packScript } = await import('../sandbox/index.ts')
        const { readAssets } = await import('./cli-assets.ts')
        const params = { name, script: await packScript(file), env, unset, secrets: await readSecrets(io, secret) }
        const version = await createClient(io).ask(route.deployFunction, {
          ...params,
          ...(kv && { kv }),
          ...(whenLocked !== undefined && { whenLocked: whenLocked === false ? null : whenLocked }),
          ...(cpu !== undefined && { cpuMs: cpu }),
          ...(assets !== undefined && { assets: assets === false ? null : readAssets(assets) }),
          ...(allow !== undefined && { allow: allow || [] }),
        })
        await io.document(version, () => publishedText(version))
        advise(io, `${kairos(`function url ${name}`)} prints its address`)
      },
    )
  examples(
    deploy,
    'kairos function deploy shop shop.ts --allow kv.read:shop/',
    'kairos function deploy blog blog.ts --kv POSTS=blog/ --cpu 5s',
    'kairos function deploy site site.tsx --assets public',
    'kairos function deploy pay pay.ts --allow fetch:https://api.example/v1/ --secret KEY=@key.txt',
  )
}

function registerViews(parent: Command, io: Io): void {
  const rights = ({ allow, suspension, whenLocked }: route.VersionRow): string =>
    suspension ?? [...allow, ...(whenLocked ? [`(when ${whenLocked} is locked)`] : [])].join(', ')
  routeVerb(parent, io, route.showFunctionUrl, {
    description: 'print the address under which this node serves a function',
    examples: ['kairos function url shop'],
    text({ url, isLasting }) {
      if (!isLasting)
        io.note('this address works on this machine until the node restarts; set gateway.port for a lasting one')
      return url
    },
  })
  routeVerb(parent, io, route.listFunctions, {
    name: 'ls',
    description: 'list the functions',
    examples: ['kairos function ls'],
    text({ functions }) {
      const rows = functions.map((one) => [
        one.name,
        String(one.version),
        one.time,
        one.secrets.join(', '),
        rights(one),
      ])
      return rows.length === 0 ? 'no functions' : table(['NAME', 'VERSION', 'DEPLOYED', 'SECRETS', 'RIGHTS'], rows)
    },
  })
  routeVerb(parent, io, route.showFunctionHistory, {
    description: 'list the last ten versions of a function',
    examples: ['kairos function history shop'],
    text({ versions }) {
      const numberOf = ({ version, from }: route.VersionRow): string =>
        `${version}${from === null ? '' : ` (as ${from})`}`
      const rows = versions.map((one) => [numberOf(one), one.time, one.by, one.code, rights(one)])
      return table(['VERSION', 'DEPLOYED', 'BY', 'SCRIPT', 'RIGHTS'], rows)
    },
  })
}

function registerLogs(parent: Command, io: Io): void {
  const logs = parent
    .command('logs')
    .description('print the last lines and failures of a function on this node')
    .argument('<name>', 'the function')
    .option('-f, --follow', 'keep printing new lines')
    .action(async (name: string, { follow }: { follow?: true }) => {
      const client = createClient(io)
      for (let after = 0; ; await sleep(FOLLOW_MS, io.signal)) {
        for (const line of (await client.ask(route.readFunctionLogs, { name, after })).lines) {
          await io.row(line, () => printable(`${line.time} ${line.text}`))
          after = line.cursor
        }
        if (follow) continue
        if (after === 0) io.note(`${name} has logged nothing on this node`)
        return
      }
    })
  examples(logs, 'kairos function logs shop --follow')
}
