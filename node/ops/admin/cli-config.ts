import { Option, type Command } from 'commander'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { peerFlag } from '../../base/cli/peer-flag.ts'

const load = () =>
  Promise.all([
    import('../../base/config/node-config.ts'),
    import('../../base/config/paths.ts'),
    import('yaml'),
  ] as const)

async function effectiveValue(path: string, { env }: Io, key: string): Promise<unknown> {
  const [{ loadConfig, loadSchema }] = await load()
  const { valueOfKey } = await import('../../base/config/keys.ts')
  return valueOfKey((await loadSchema()).keys, (await loadConfig({ path, env })).config, key)
}

export const register: Register = (program, io) => {
  const config = program.command('config').description('show and change the configuration of this node')
  examples(config, 'kairos config show', 'kairos config get api.port')
  registerShow(config, io)
  registerGet(config, io)
  registerSet(config, io)
  registerValidate(config, io)
}

function registerShow(config: Command, io: Io): void {
  const command = config
    .command('show')
    .description('list every key with its effective value; secrets are hidden')
    .addOption(new Option('--sources', 'show where each value comes from: variable, file or default').conflicts('peer'))
    .action(async ({ sources: wanted }: { sources?: true }) => {
      const [{ loadConfig }, { resolvePaths }, yaml] = await load()
      if (io.peer !== undefined) {
        const [{ createClient }, { showConfig }] = await Promise.all([
          import('../../base/cli/client.ts'),
          import('./routes.ts'),
        ])
        const document = await createClient(io).ask(showConfig)
        return io.document(document, () => yaml.stringify(document))
      }
      const { redact } = await import('../../base/http/redact.ts')
      const path = resolvePaths({ path: io.flags.path, env: io.env }).config
      const { config, sources } = await loadConfig({ path, env: io.env })
      const document = wanted === undefined ? redact(config) : sources
      await io.document(document, () => yaml.stringify(document))
    })
  examples(peerFlag(command, io), 'kairos config show --sources', 'kairos config show --peer nas')
}

function registerGet(config: Command, io: Io): void {
  const command = config
    .command('get <key>')
    .description('print the effective value of a key or section')
    .action(async (key: string) => {
      const [, { resolvePaths }, yaml] = await load()
      const path = resolvePaths({ path: io.flags.path, env: io.env }).config
      const value = (await effectiveValue(path, io, key)) ?? null
      await io.document(value, () => (typeof value === 'object' ? yaml.stringify(value) : String(value)))
    })
  examples(command, 'kairos config get kairos.omega')
}

function registerSet(config: Command, io: Io): void {
  const command = config
    .command('set <key> <value>')
    .description('change one key in the file, keeping its comments')
    // A value may begin with a dash: a negative number, a list.
    .allowUnknownOption()
    .action(async (key: string, value: string) => {
      if (value === '--dry-run') config.error(`error: unknown option '${value}'`)
      const [{ readConfigFile }, { resolvePaths }] = await load()
      const { dirname } = await import('node:path')
      const { ensureDirectory } = await import('../../base/storage/files.ts')
      const { becomeOwner } = await import('../../base/system/owner.ts')
      const paths = resolvePaths({ path: io.flags.path, env: io.env })
      const path = paths.config
      becomeOwner(paths, io)
      await ensureDirectory(dirname(path))
      const document = await readConfigFile(path)
      document.set(key, value)
      await document.write()
      const now = await effectiveValue(path, io, key)
      await io.document({ key, value: now }, () =>
        now === undefined ? `${key} is not set` : `${key} = ${JSON.stringify(now)}`,
      )
      const isTaken = await tellRunningNode(io, paths.lock, key, now)
      io.note(isTaken ? 'the running node has taken it' : 'a running node takes it when it starts again')
    })
  examples(command, 'kairos config set logging.level debug')
}

/** Only the limits on uploads and downloads change at once. @returns whether a running node has taken the value */
async function tellRunningNode(io: Io, lock: string, key: string, value: unknown): Promise<boolean> {
  const name = /^network\.(\w+_rate_bytes|rate_\w+)$/.exec(key)?.[1]
  const { lockHolder } = await import('../../base/storage/lock.ts')
  // With --api, the file of this directory need not be that of the node which would answer.
  if (name === undefined || io.flags.api !== undefined || (await lockHolder(lock)) === undefined) return false
  const { createClient } = await import('../../base/cli/client.ts')
  const { changeLimits } = await import('../../mesh/network/index.ts')
  return createClient(io)
    .ask(changeLimits, { [name]: value ?? 0 })
    .then(
      () => true,
      () => false,
    )
}

function registerValidate(config: Command, io: Io): void {
  const command = config
    .command('validate [file]')
    .description('validate the configuration file, or another file; exit code 3 if it is invalid')
    .action(async (file?: string) => {
      const [{ loadConfig }, { resolvePaths }] = await load()
      const { checkConfig, raiseSourceValues } = await import('../../sensing/coherence/index.ts')
      const path = file ?? resolvePaths({ path: io.flags.path, env: io.env }).config
      const { readFile, stat } = await import('node:fs/promises')
      // A file that was named must be there, and be no directory; the node's own may be missing.
      if (file !== undefined && (await stat(file)).isDirectory()) await readFile(file)
      const { config: checked, raised } = raiseSourceValues(await loadConfig({ path, env: io.env }))
      checkConfig(checked)
      await io.document({ file: path, valid: true, ...(raised.length > 0 && { raised }) }, () =>
        [`${path}: valid`, ...raised].join('\n'),
      )
    })
  examples(command, 'kairos config validate', 'kairos config validate --json')
}
