import { CommanderError, type Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { printable } from '../../base/cli/text.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { setLongTimeout } from '../../../protocols/shared/pause.ts'
import { refuseDroppedOptions } from './dropped-options.ts'
import { loaderOf, outlineVerbs, VERBS } from './verb-table.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { usageError, report } from '../../base/cli/failure.ts'
import { useOverview } from './overview.ts'
import { advise, createIo, type Io, type Streams } from '../../base/cli/io.ts'
import { createProgram, globalFlags } from '../../base/cli/program.ts'
import { inTypedWords, isCalled, verbIn } from '../../base/cli/typed-words.ts'
import { allFeatures, declaredTable } from '../../base/host/catalog.ts'
import { queryInstead } from '../../base/cli/peer-flag.ts'

/** Runs the command line of this process. @returns the exit code */
export async function runProgram(interrupt: AbortSignal): Promise<number> {
  const args = process.argv.slice(2)
  const program = createProgram()
  const runHere = (): Promise<number> => runCommand(args, process, interrupt)
  let verb: string | undefined
  try {
    verb = program.parseOptions(args.filter((arg) => arg !== '--version')).operands[0]
  } catch {
    return runHere()
  }
  // A service must name the installed program, which outlives the releases in the node's directory.
  if (verb === 'service' || verb === 'up') return runHere()
  const isRun = verb === 'run' && !args.some((arg) => /^(-h|--help|--version)$/.test(arg))
  const io = (): Io => createIo(process, () => globalFlags(program), interrupt)
  try {
    // A later release lies on the node's drive too, so the wait comes before the launch.
    if (isRun && args.includes('--wait')) await waitForDrives(io())
    const launcher = allFeatures().find((feature) => feature.launcher)?.launcher
    if (launcher === undefined) return await runHere()
    const { launch } = await launcher()
    return await launch({ path: globalFlags(program).path, isRun }, runHere)
  } catch (error) {
    return report(io(), error)
  }
}

async function waitForDrives(io: Io): Promise<void> {
  const { flags, env, signal } = io
  const { awaitDrives } = await import('../../base/host/drives.ts')
  const { resolvePaths } = await import('../../base/config/paths.ts')
  // `service keep` stops its node by closing the channel.
  const end = (): never => process.exit(EXIT.ok)
  process.once('disconnect', end)
  await awaitDrives(resolvePaths({ path: flags.path, env }), { env, signal, note: (text) => advise(io, text) })
  process.off('disconnect', end)
}

/**
 * Runs one command line.
 *
 * @param args - without the program's own name
 * @param interrupt - ends it early; its reason is the error to end with
 * @returns the exit code
 */
export async function runCommand(args: string[], streams: Streams, interrupt: AbortSignal): Promise<number> {
  const program = createProgram(streams.stdout)
  const timeout = new AbortController()
  const signal = anySignal([interrupt, timeout.signal])
  const io = createIo(streams, () => globalFlags(program), signal)
  refuseDroppedOptions(program, args)
  let words: string[] = []
  try {
    words = createProgram(streams.stdout).parseOptions(args).operands
    const isHelp = words[0] === 'help'
    if (isHelp) words.shift()
    const called = words.find((word) => word !== 'help') ?? ''
    const mayShowHelp = called === '' || args.includes('--help') || args.includes('-h')
    if (!args.includes('--all')) useOverview(program)
    await registerVerbs(program, io, called, mayShowHelp && args.includes('--all'))
    program.hook('preAction', () => limitTime(io, timeout))
    if (isHelp) await showHelp(program, words)
    else await program.parseAsync(withQuietSettled(verbIn(program, words), args), { from: 'user' })
    return io.exitCode
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return EXIT.ok
    const query = queryInstead(io, codeOf(error))
    if (query !== undefined) {
      advise(io, printable(`${messageOf(error)}, so this is its answer to ${kairos(`query ${query[1]}`)}.`))
      return await runCommand(query, streams, signal)
    }
    const verb = verbIn(program, words)
    if (!(error instanceof CommanderError)) return report(io, inTypedWords(failureOf(error, signal), verb))
    // A flag that cannot be read may stand before --json.
    if (args.includes('--json')) program.setOptionValue('json', true)
    const elsewhere = calledElsewhere(words, error)
    if (elsewhere === undefined && error.code === 'commander.help' && !io.flags.json) return showVerbs(io, verb)
    return report(io, elsewhere ?? usageError(error, verb))
  }
}

/** A command without its verb is still wrong usage, so the help goes to stderr. @returns the exit code */
function showVerbs(io: Io, group: Command): number {
  group.configureOutput({ writeErr: (text) => io.stderr.write(text), getErrHelpWidth: () => io.stderr.columns || 80 })
  group.outputHelp({ error: true })
  return EXIT.usage
}

/** commander reads global flags first, so it would find `-q` in the value of `--sort -quota`, and miss it in `-rq`. */
function withQuietSettled(verb: Command, args: readonly string[]): string[] {
  const switches = verb.options.flatMap(({ short, required, optional }) =>
    required || optional ? [] : (short?.[1] ?? []),
  )
  const bundle = new RegExp(`^-([${switches.join('')}]+)q`)
  const settled: string[] = []
  for (const arg of args) {
    if (settled.includes('--')) settled.push(arg)
    else if (
      !verb.options.some(({ long, short, required }) => required && [long, short].includes(settled.at(-1) ?? ''))
    )
      settled.push(arg.replace(bundle, '-q$1'))
    else settled.push(/^-q./.test(arg) && settled.at(-1)!.startsWith('--') ? `${settled.pop()}=${arg}` : arg)
  }
  return settled
}

/** Loads the verb that was called. Only completion and the whole help need all of them, and other cases need none. */
async function registerVerbs(program: Command, io: Io, verb: string, isWholeHelp: boolean): Promise<void> {
  const alone = loaderOf(verb)
  if (alone === undefined && !isWholeHelp) return outlineVerbs(program)
  const load = alone === undefined || verb === 'completion' ? Object.values(VERBS) : [alone]
  const modules = await Promise.all(load.map((verb) => verb()))
  for (const { register } of modules) await register(program, io)
}

/** Explains the last verb among the words, whatever follows it. For `help pin add`, commander itself would explain `pin`. */
async function showHelp(program: Command, words: string[]): Promise<void> {
  const verb = verbIn(program, words)
  if (words.length === 0 || isCalled(verb, words.at(-1)) || verb.commands.length === 0) verb.help()
  // The next word is a misspelt verb, for which commander suggests the right one, or an argument. No action may run.
  program.hook('preAction', (_, called) => called.help())
  await program.parseAsync(words, { from: 'user' })
}

/** A verb of Kubo, IPFS Cluster or etcdctl that has another name here, with or without its arguments. */
function calledElsewhere(words: readonly string[], { code }: CommanderError): CodedError | undefined {
  // `status` and `recover` are also our own verbs, and a mistake in their flags must be told as it is.
  if (loaderOf(words[0] ?? '') !== undefined && !/^commander\.(unknownCommand|excessArguments|help)$/.test(code))
    return undefined
  const otherNames = declaredTable('otherNames')
  for (let count = words.length; count > 0; count--) {
    const name = words.slice(0, count).join(' ')
    const ours = Object.hasOwn(otherNames, name) ? otherNames[name] : undefined
    if (ours !== undefined)
      return new CodedError('E_USAGE', `'${name}' has another name here`, { hint: `Run ${kairos(ours)}.` })
  }
  return undefined
}

function limitTime(io: Io, controller: AbortController): void {
  const { timeout } = io.flags
  if (timeout === undefined) return
  const expire = () => controller.abort(tooLate(timeout))
  setLongTimeout(expire, timeout * 1000, { ref: false })
}

function tooLate(seconds: number): CodedError {
  const hint = `allow more time with --timeout; ${kairos('status')} shows whether the node is healthy`
  return new CodedError('E_TIMEOUT', `not done within ${seconds} s`, { hint })
}

/** An abort causes different errors depending on where it hits, so its reason is shown instead. */
function failureOf(error: unknown, signal: AbortSignal): unknown {
  return signal.aborted ? signal.reason : error
}
