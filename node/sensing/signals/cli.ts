import { InvalidArgumentError, Option, type Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { createClient } from '../../base/cli/client.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import {
  countArgument,
  durationArgument,
  examples,
  limitArgument,
  listArgument,
  longFlag,
  pairArgument,
  repeatedArgument,
  type Register,
} from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { counted, humanDuration, humanSize, list, printable } from '../../base/cli/text.ts'
import { watch } from '../../base/cli/watch.ts'
import { parseDuration, parseRate } from '../../base/config/units.ts'
import { timeArgument } from '../../base/cli/time-argument.ts'
import { allFeatures } from '../../base/host/catalog.ts'
import { chooseNominalHz } from '../phase/index.ts'
import { actingText, registerWatch } from './acting/cli.ts'
import { comparisonText, shapeText } from './comparison-text.ts'
import { registerEvents } from './events/cli.ts'
import type { FeedFlags } from './feed/feed.ts'
import {
  addSignal,
  changeSignal,
  forgetReadings,
  lengthenReadings,
  listSignals,
  removeSignal,
  showSignal,
} from './routes.ts'
import type { SignalChange, SignalComparison, SignalSettings } from './routes.ts'
import { LATER_SUBCOMMANDS, showCommand } from './text.ts'

type AddFlags = Omit<SignalSettings, 'name'> & { rhythm?: number | [number, number]; share?: string[] } & Partial<
    Record<'rate' | 'slot' | 'delay' | 'window' | 'keep' | 'startPhase', number>
  >

type SetFlags = { site?: string; unset?: string[] }

type ShowFlags = {
  reference?: string
  from?: number
  to?: number
  where?: Record<string, string>
  watch?: true
  every: number
}

export const register: Register = (program, io) => {
  const signal = program.command('signal').description('add sensors, and compare their signals between sites')
  examples(signal, 'kairos signal ls', 'kairos signal add heat --push --level', 'kairos signal heat')
  const displaced = yieldToSignalNames(program, signal)
  registerShow(signal, io, displaced)
  registerAdd(signal, io)
  registerSet(signal, io)
  registerFeed(signal, io)
  registerWatch(signal, io)
  registerEvents(signal, io)
  routeVerb(signal, io, listSignals, {
    name: 'ls',
    description: 'list the signals of this cell, and those that others share',
    examples: ['kairos signal ls'],
    isTable: true,
    text: ({ signals }, width) => listText(signals, width),
  })
  routeVerb(signal, io, removeSignal, {
    name: 'rm',
    description: 'remove a signal from this node',
    examples: ['kairos signal rm heat'],
    text: ({ name }) => `removed the signal ${name}`,
  })
  routeVerb(signal, io, forgetReadings, {
    name: 'forget',
    description: 'remove the kept readings of one site before they expire',
    examples: ['kairos signal forget heat cellar'],
    warning: ({ name, site }) => printable(`The cell deletes all readings of ${name} from ${site}, and their sums.`),
    text: ({ name, site }) => printable(`removed the readings of ${name} from ${site}`),
  })
}

/**
 * `kairos signal export` without a further argument shows a signal of that name, as it did before the subcommand existed.
 *
 * @returns a function that returns the subcommand that has given way
 */
function yieldToSignalNames(program: Command, signal: Command): () => Command | undefined {
  let displaced: Command | undefined
  program.hook('preSubcommand', ({ args: [, word = '', ...rest] }, verb) => {
    const valued = [
      '--every',
      '--reference',
      ...(['watch', 'feed', 'events'].includes(word) ? ['--from', '--to', '--where'] : []),
    ]
    const isOfShow = (arg: string, at: number): boolean =>
      ['--watch', '--long', '-l', ...valued].includes(arg.split('=')[0]!) || valued.includes(rest[at - 1] ?? '')
    if (verb !== signal || !LATER_SUBCOMMANDS.includes(word) || !rest.every(isOfShow)) return
    displaced = signal.commands.find((one) => one.name() === word)?.name(`${word} `)
  })
  return () => displaced?.name(displaced.name().trim())
}

function registerShow(signal: Command, io: Io, displaced: () => Command | undefined): void {
  const command = longFlag(signal.command('show', { isDefault: true }), io)
    .description('show how well the sites of a signal are in step, and which of them lag')
    .argument('[name]', 'the signal; without it, all signals are listed')
    .option('--reference <site>', 'the site that lags are measured against; by default this node')
    .option('--from <time>', 'compare the kept readings from this time on, or from this long ago', timeArgument)
    .option('--to <time>', 'compare the kept readings before this time, or this long ago', timeArgument)
    .option(
      '--where <tag=value>',
      'with --from or --to: only the series with this tag; repeat it for other tags',
      pairArgument,
    )
    .option('--watch', 'refresh until Ctrl-C')
    .option('--every <duration>', 'the refresh interval for --watch', limitArgument, 1)
    .action(async (name: string | undefined, { from, to, where, ...flags }: ShowFlags) => {
      if (where !== undefined && (from ?? to) === undefined)
        throw new CodedError('E_USAGE', '--where needs --from or --to')
      const client = createClient(io)
      const subcommand = displaced()
      // Without such a signal, the subcommand says what it lacks.
      if (subcommand !== undefined && from === undefined && to === undefined)
        await client.ask(showSignal, { name: name! }).catch(() => subcommand.parseAsync([], { from: 'user' }))
      await watch(io, flags, async () => {
        if (from !== undefined || to !== undefined) {
          if (name === undefined) throw new CodedError('E_USAGE', '--from and --to need the name of a signal')
          const comparePast = allFeatures().find((feature) => feature.comparePast)?.comparePast
          if (comparePast === undefined)
            throw new CodedError('E_NOT_IN_ROLE', 'this program was built without readings')
          return comparePast(io, name, { from, to, where, reference: flags.reference })
        }
        if (name === undefined) {
          const document = await client.ask(listSignals)
          return { document, text: (width) => listText(document.signals, width) }
        }
        const document = await client.ask(showSignal, { name, reference: flags.reference })
        return { document, text: (width) => comparisonText(document, width) + actingText(document) }
      })
    })
  examples(command, 'kairos signal heat', 'kairos signal heat --from 2h --to 1h', 'kairos signal heat --json')
}

function settingFlags(command: Command): Command {
  return command
    .argument('<name>', 'the name of the signal; use one name for one quantity at every site')
    .option('--mqtt <url>', 'subscribe to mqtt[s]://[USER:PASSWORD@]HOST[:PORT]/TOPIC')
    .option('--serial <device>', 'read lines from a serial port, such as /dev/ttyUSB0')
    .option('--baud <n>', 'the speed of the serial port; by default 115200', countArgument(50, 4_000_000))
    .option('--pmu <url>', 'read IEEE C37.118.2 from a phasor measurement unit at tcp://HOST[:PORT]')
    .option('--pmu-id <n>', 'the ID code of the PMU’s data stream; by default 1', countArgument(0, 65_535))
    .option('--station <name>', 'with --pmu: the name or the ID code of the station; by default the first')
    .option('--channel <name>', 'with --pmu: the name or the number of the phasor; by default the first voltage')
    .option('--push', 'accept InfluxDB line protocol; prints the URL and a token')
    .option('--oscillator', 'use an oscillator as the input; it follows the other signals of this name')
    .option(
      '--start-phase <degrees>',
      'start the oscillator at this phase instead of that of the others',
      degreesArgument,
    )
    .option('--publish <url>', 'send the state, the lag and the beats to mqtt[s]://[USER:PASSWORD@]HOST[:PORT]/TOPIC')
    .option('--rhythm <frequency>', 'the frequency, period or band, such as 50Hz, 24h or 0.7-3Hz', bandArgument)
    .option('--only-locked', 'with --publish: send no beats while the signal is not locked')
    .option('--level', 'compare the changes of a level, such as a temperature, instead of a rhythm')
    .option('--chain', 'feed T_sync and the chain with this rhythm; a node has one such signal')
    .option('--window <duration>', 'with --chain: how long the rhythm must be steady; by default 30s', durationArgument)
    .option('--keep <duration>', 'keep the readings in the cell for this long, such as 365d', durationArgument)
    .option('--series', 'with --keep: keep a separate series for each numeric field of each topic or set of tags')
    .option(
      '--exclude <tag=pattern>',
      'with --series: leave out topics or fields, such as topic=cmnd/# or field=Wifi.*; repeatable',
      repeatedArgument,
    )
    .option('--with <cells>', 'have these other operators keep a copy of the readings', listArgument)
    .option('--share <cells>', 'who may read it at all of the cell’s sites: cells, `mesh` or `none`', listArgument)
    .option('--phases', 'the readings are phases in rad instead of samples of a wave')
    .option('--rate <rate>', 'readings per second if they have no times, such as 1000 or 1/10s', rateArgument)
    .option(
      '--slot <duration>',
      'the length of a slot; by default 1s, or one cycle if that is longer',
      durationArgument,
    )
    .addOption(new Option('--times <clock>', 'where the times come from').choices(['host', 'utc', 'count']))
    .option('--delay <duration>', 'a known latency to subtract from each reading’s time', durationArgument)
    .option('--field <name>', 'the field that holds the value; a.b for nested JSON')
    .option('--time-field <name>', 'the JSON field that holds the time')
    .option('--zone <zone>', 'the time zone for times without one, such as Europe/Berlin')
    .option('--measurement <name>', 'read only the lines of this measurement')
    .option(
      '--tag <key=value>',
      'read only the lines with this tag, or the messages with this field; repeatable',
      pairArgument,
    )
    .option(
      '--id-fields <names>',
      'the JSON fields that identify a device, or `none`; the default `auto` uses id, model and the like',
      listArgument,
    )
}

function registerAdd(signal: Command, io: Io): void {
  const command = settingFlags(signal.command('add').description('add a signal to this node, without a restart'))
  command.action((name: string, flags: AddFlags) => add(io, name, flags))
  examples(
    command,
    'kairos signal add mains --mqtt mqtt://localhost/hall/volts --rhythm 50Hz --rate 1000 --chain --keep 1d',
    'kairos signal add grid --pmu tcp://localhost:4712 --pmu-id 7 --channel VA --rhythm 50Hz',
    'kairos signal add heat --push --level --keep 365d',
    "kairos signal add home --mqtt 'mqtt://localhost/#' --series --keep 365d",
    'kairos signal add pulse --oscillator --rhythm 1s --publish mqtt://localhost/lamp',
  )
}

function registerSet(signal: Command, io: Io): void {
  const command = settingFlags(signal.command('set').description('change the options of a signal, and keep its secret'))
    .option('--unset <options>', 'remove these options, such as field,tag', listArgument)
    .option(
      '--site <site>',
      'on a full node: change nothing but the --keep of this site’s readings, which can only grow',
    )
    .action((name: string, flags: AddFlags & SetFlags) => set(io, name, flags))
  examples(
    command,
    'kairos signal set heat --keep 730d',
    'kairos signal set heat --field temp --unset tag',
    'kairos signal set heat --share mesh',
  )
}

function registerFeed(signal: Command, io: Io): void {
  const command = signal
    .command('feed')
    .description('send the samples of a sound card, or of a WAV file, to a signal')
    .argument('<name>', 'a signal that was added with --push')
    .argument('[file]', 'a WAV file, which is played at its own speed, or - for stdin', '-')
    .option('--channel <n>', 'the number of the channel, or left or right', '1')
    .option('--raw <rate>', 'read one channel of S16_LE without a header, at this rate', countArgument(1, 10_000_000))
    .action(async (name: string, file: string, flags: FeedFlags) => {
      const { feedSignal } = await import('./feed/feed.ts')
      await feedSignal(io, name, file, flags)
    })
  examples(
    command,
    'kairos signal feed mains hum.wav --channel 2',
    'arecord -f S16_LE -r 8000 | kairos signal feed mains',
  )
}

function settingsOf(name: string, { rhythm, rate, slot, delay, window, keep, startPhase, ...flags }: AddFlags) {
  const delayMs = delay === undefined ? undefined : 1000 * delay
  return {
    ...flags,
    ...(flags.idFields?.toString() === 'none' && { idFields: [] }),
    name,
    ...(Array.isArray(rhythm) ? { rhythmHz: chooseNominalHz(rhythm), bandHz: rhythm } : { rhythmHz: rhythm }),
    rateHz: rate,
    slotS: slot,
    delayMs,
    windowS: window,
    keepS: keep,
    startDegrees: startPhase,
  }
}

/** Returns the setting that a flag such as `time-field` gives. */
function settingNamed(flag: string): NonNullable<SignalChange['unset']>[number] {
  const key = flag.replace(/^--/, '').replace(/-./g, (pair) => pair[1]!.toUpperCase())
  const [setting] = Object.entries(settingsOf('', { [key]: 1 })).find(([, value]) => value) ?? []
  if (setting === 'share')
    throw new CodedError('E_USAGE', '--unset does not apply to a share', { hint: 'end the share with --share none' })
  if (setting !== 'name' && Object.hasOwn(addSignal.params.shape, setting ?? '')) return setting as never
  throw new CodedError('E_USAGE', `a signal has no option ${flag}`, {
    hint: `${kairos('signal set --help')} lists them`,
  })
}

async function set(io: Io, name: string, { site, unset, ...flags }: AddFlags & SetFlags): Promise<void> {
  const [client, given] = [createClient(io), Object.keys({ ...flags, ...(unset && { unset }) }).join()]
  const longer = (segments: number): string => `gave ${counted(segments, 'kept segment')} the longer time\n`
  if (site !== undefined) {
    if (given !== 'keep') throw new CodedError('E_USAGE', '--site can be combined only with --keep')
    const document = await client.ask(lengthenReadings, { name, site, keepS: flags.keep! })
    await io.document(document, () => longer(document.segments))
    return io.note('Readings that the site hands in later get the time that is set on the site.')
  }
  if (given === '')
    throw new CodedError('E_USAGE', 'there is nothing to change', { hint: 'give an option such as --keep 365d' })
  const changed = await client.ask(changeSignal, { ...settingsOf(name, flags), unset: unset?.map(settingNamed) })
  const { segments, token, keepProblem } = changed
  await io.document(changed, () => {
    if (io.flags.quiet) return token ?? ''
    return `changed the signal ${name}\n${segments > 0 ? longer(segments) : ''}${token ? list([['token', token]]) : ''}`
  })
  noteShare(io, name, flags)
  if (flags.keep !== undefined && segments === 0) io.note('What is already kept expires as before.')
  noteKeepProblem(io, keepProblem)
}

function noteShare(io: Io, name: string, { share }: AddFlags): void {
  if (share === undefined) return
  const readers = share.includes('none') ? 'are no longer shared' : `are shared with ${share.join(', ')}`
  io.note(`The slots and the kept readings of ${name}, at all sites of this cell, ${readers}.`)
}

function noteKeepProblem(io: Io, problem: string | undefined): void {
  if (problem !== undefined)
    io.note(printable(`The readings wait on this node, because the cell does not take them yet: ${problem}`))
}

async function add(io: Io, name: string, flags: AddFlags): Promise<void> {
  const [client, { keep }] = [createClient(io), flags]
  const added = await client.ask(addSignal, settingsOf(name, flags))
  const url = added.token === null ? null : `${await client.url()}/api/v2/write?bucket=${name}`
  const head = flags.oscillator
    ? `added the oscillator ${name}\n`
    : flags.series
      ? `added the signal ${name}, which keeps many series\n`
      : `added the signal ${name}, with slots of ${added.slotS} s\n${warmUpText(added.warmUpS)}`
  const access = (): string =>
    list([
      ['url', url!],
      ['token', added.token!],
    ])
  await io.document({ ...added, url }, () => {
    if (io.flags.quiet) return added.token ?? ''
    return url === null ? head : head + access()
  })
  if (url !== null)
    advise(
      io,
      `Send line protocol with "Authorization: Token TOKEN", or give it to ${kairos('signal feed')}. The token is shown only once.`,
    )
  else if (flags.oscillator) advise(io, `${kairos(`signal watch ${name} --beats`)} shows its lock and its beats.`)
  else if (flags.series) advise(io, `${kairos(`signal series ${name}`)} lists the series that have arrived.`)
  else io.note(`\`${showCommand(name)}\` shows whether readings arrive.`)
  noteShare(io, name, flags)
  if (keep !== undefined) io.note(keepText(keep, flags))
  noteKeepProblem(io, added.keepProblem)
}

function keepText(keepS: number, { rate, pmu, rhythm }: AddFlags): string {
  // A PMU usually sends a frame in each cycle, and `signal feed` about 1000 samples a second.
  const isFast = [rhythm ?? 0].flat().some((hz) => hz >= 10)
  const rateHz = rate ?? (pmu !== undefined ? 50 : isFast ? 1000 : 1)
  const [least, most] = [2, 10].map((bytes) => humanSize(Math.ceil(bytes * keepS * rateHz)))
  return (
    'Other cells can read the kept readings only if the signal is shared. ' +
    `At ${rate === undefined ? `${rateHz} a second` : 'this rate'} they take ${least} to ${most} on each of up to three full nodes.`
  )
}

function warmUpText(seconds: number | undefined): string {
  if (seconds === undefined) return ''
  return `it feeds the chain, and a steady rhythm warms up within ${humanDuration(Math.ceil(seconds))}\n`
}

/** The first end of a band such as 0.7-3Hz, 40-180/m or 3-8s may leave out its unit. */
function bandArgument(text: string): number | [number, number] {
  const [, first, firstUnit, second, unit] = /^([\d.]+)([^-]*?)(?<!\de) *- *([\d.]+)(.*)$/.exec(text.trim()) ?? []
  if (first === undefined) return rhythmArgument(text)
  const ends = [first + (firstUnit || unit!), second! + unit!].map(rhythmArgument)
  return [Math.min(...ends), Math.max(...ends)]
}

/** A bare number is refused, because it could be a frequency or a period. */
function rhythmArgument(text: string): number {
  const period = parseDuration(text)
  const hertz = period === undefined ? (Number.isNaN(Number(text)) ? parseRate(text) : undefined) : 1 / period
  if (hertz === undefined)
    throw new InvalidArgumentError(
      'Give a frequency such as 50Hz or 6/m, a period such as 24h, or a band such as 0.7-3Hz.',
    )
  return hertz
}

function degreesArgument(text: string): number {
  if (text.trim() === '' || !(Math.abs(Number(text)) <= 360))
    throw new InvalidArgumentError('Give degrees from -360 to 360.')
  return Number(text)
}

function rateArgument(text: string): number {
  const rate = Number(text) > 0 ? Number(text) : parseRate(text)
  if (rate === undefined) throw new InvalidArgumentError('Give readings per second, such as 1000, 2kHz or 1/10s.')
  return rate
}

function listText(signals: readonly SignalComparison[], width: number | undefined): string {
  if (signals.length === 0) return `There are no signals. ${kairos('signal add')} adds one.`
  const rows = signals.map((one) => [
    one.name,
    shapeText(one),
    String(one.sites.length),
    one.together?.toFixed(3) ?? '-',
    one.sites.flatMap(({ name, state }) => (state === 'stalled' ? [name] : [])).join(', ') || '-',
    one.input?.source ?? (one.oscillators?.isOwn ? 'oscillator' : '-'),
  ])
  return narrowTable(['NAME', 'RHYTHM', 'SITES', 'TOGETHER', 'STALLED', 'INPUT'], rows, width, { drop: ['INPUT'] })
}
