// Writes the pages of docs/reference from the definitions that the program itself uses.
import { globSync, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Command } from 'commander'
import { loadRoutes } from '../../node/app/start/api-document.ts'
import { KEYS } from '../../node/app/start/configuration.ts'
import { VERBS } from '../../node/app/start/verb-table.ts'
import { shownVerbs } from '../../node/base/cli/help.ts'
import { createIo } from '../../node/base/cli/io.ts'
import { createProgram, globalFlags } from '../../node/base/cli/program.ts'
import type { KeyInfo } from '../../node/base/config/keys.ts'
import { variableOf } from '../../node/base/config/text.ts'
import { EXIT, EXIT_MEANINGS } from '../../node/base/host/error-kinds.ts'
import { declaredLimits, declaredTable } from '../../node/base/host/catalog.ts'
import { EVERYBODY, type Need } from '../../node/base/host/member-limit.ts'
import { humanSize } from '../../node/base/cli/text.ts'
import { limitsOf } from '../../node/base/http/peer-route.ts'
import { isRoute, type Route } from '../../node/base/http/route.ts'
import { ERRORS, FEATURES } from '../../node/features.ts'
import { needOf } from '../../node/mesh/calls/callers.ts'

const ROOT = join(import.meta.dirname, '../..')
/** The name of a metric and its help, as the arguments of `counter` and `gauge` or the fields of a histogram. */
const METRIC = /'(kairos_[a-z0-9_]+)',\s*(?:help:\s*)?'((?!kairos_)[^']+)'/g

/** Returns the text of each generated page, by its path from the root of the project. */
export async function referencePages(): Promise<Record<string, string>> {
  return {
    'docs/reference/commands.md': await commandsPage(),
    'docs/reference/configuration.md': configurationPage(),
    'docs/reference/routes.md': await routesPage(),
    'docs/reference/peers.md': await peersPage(),
    'docs/reference/errors.md': errorsPage(),
    'docs/reference/metrics.md': metricsPage(),
  }
}

async function commandsPage(): Promise<string> {
  const program = createProgram()
  const io = createIo(process, () => globalFlags(program), new AbortController().signal)
  for (const load of Object.values(VERBS)) await (await load()).register(program, io)
  const commands = sortedBy(commandsBelow(program), fullName)
  const options = program.options.filter(({ hidden }) => !hidden)
  return page('Commands', [
    'Each section is what `kairos help COMMAND` prints. [The command line](../operate/command-line.md) explains the forms of values.',
    table(
      ['command', 'what it does'],
      commands
        .filter(({ parent }) => parent === program)
        .map((verb) => [`[${verb.name()}](#kairos-${verb.name()})`, verb.summary() || verb.description()]),
    ),
    '## Options of every command',
    table(
      ['option', 'what it does'],
      options.map(({ flags, description }) => [code(flags), description]),
    ),
    ...commands.flatMap((command) => [`## ${fullName(command)}`, ['```', helpOf(command), '```'].join('\n')]),
  ])
}

function commandsBelow(command: Command): Command[] {
  return shownVerbs(command).flatMap((inner) => [inner, ...commandsBelow(inner)])
}

function fullName(command: Command): string {
  return command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`
}

/** Leaves out the global options, which the page lists once. */
function helpOf(command: Command): string {
  let text = ''
  command.configureOutput({ writeOut: (part) => (text += part), getOutHelpWidth: () => 100 }).outputHelp()
  const blocks = text.trim().split('\n\n')
  return blocks.filter((block) => !block.startsWith('Global Options:')).join('\n\n')
}

function configurationPage(): string {
  const keys = [...KEYS.values()].filter(({ type }) => type !== 'section')
  return page('Configuration keys', [
    'A flag overrides a variable, a variable overrides the file, and the file overrides the default.\n' +
      '[Operations](../operate/operations.md) explains how to change a key.',
    table(['key', 'variable', 'allowed', 'default', 'what it does'], sortedBy(keys, ({ key }) => key).map(keyRow)),
  ])
}

function keyRow({ key, allowed, default: initial, description, isIdle }: KeyInfo): string[] {
  return [
    code(key),
    key.includes('[]') ? '' : code(variableOf(key)),
    allowed,
    initial === undefined ? '' : code(JSON.stringify(initial)),
    isIdle ? `${description} Nothing reads it.` : description,
  ]
}

async function routesPage(): Promise<string> {
  const routes = sortedBy(await loadRoutes(), ({ path, method }) => `${path} ${method}`)
  return page('Routes', [
    '[The HTTP API](../features/api.md) explains requests, errors and streams, and `/api/v1/openapi.json` gives the type of every\n' +
      'parameter and answer. The last column names the [right](../extras/access.md) that a capability token needs.',
    table(
      ['route', 'what it does', 'parameters', 'right'],
      routes.map((route) => [
        code(`${route.method} ${route.path}`),
        route.summary,
        Object.keys(route.params.shape).map(code).join(', '),
        rightOf(route),
      ]),
    ),
  ])
}

async function peersPage(): Promise<string> {
  const routes = sortedBy(await loadPeerRoutes(), ({ path, method }) => `${path} ${method}`)
  const needs = (need: Need) => (need === EVERYBODY ? 'any' : need.map(code).join(' or ') || 'none')
  return page('Calls between peers', [
    'A node refuses every route that is not listed here, and every caller that is revoked or no member. In the column “who may call”,\n' +
      '`cell` means the full and light nodes of its own cell. A [limited member](../operate/joining.md#limited-members) also needs one of the listed\n' +
      'rights. A light node passes its own calls of a route below `/api/` to a full node, if the `cell` may call it.\n' +
      'The limits are the size of a request and the calls of one peer at a time. The [specification](../../protocols/calls/spec.md) has the deadlines.',
    table(
      ['route', 'what it does', 'who may call', 'limited members that may call', 'that may answer', 'limits'],
      routes.map((route) => [
        code(`${route.method} ${route.path}`),
        route.summary,
        route.peers!.from,
        needs(needOf(route)),
        needs(route.peers!.needToAnswer ?? []),
        `${humanSize(limitsOf(route).maxBytes)}, ${limitsOf(route).atOnce}`,
      ]),
    ),
    '## Topics of queries',
    'An open topic tells other cells only what the mesh needs, or what is shared with them.',
    table(
      ['topic', 'who may ask', 'limited members that may ask'],
      sortedBy(Object.entries(declaredTable('queries')), ([topic]) => topic).map(([topic, { openTo, need = [] }]) => [
        code(topic),
        openTo === undefined ? 'cell' : openTo.includes('relay') ? 'mesh' : `${openTo.join(', ')} of any cell`,
        needs(need),
      ]),
    ),
    '## Other protocols',
    'Each of these protocols checks its callers itself. A limited member may use no protocol that is not listed.',
    table(
      ['protocol', 'who may call', 'limited members that may call', 'that may answer'],
      sortedBy([...declaredLimits('streams')], ([id]) => id).map(([id, { callers = 'mesh', from, to }]) => [
        code(id),
        callers,
        needs(from),
        needs(to),
      ]),
    ),
  ])
}

/** Every route that a peer may call. */
export async function loadPeerRoutes(): Promise<Route[]> {
  const modules = await Promise.all(FEATURES.map(async ({ peerRoutes }) => Object.values((await peerRoutes?.()) ?? {})))
  return [...modules.flat().filter(isRoute), ...(await loadRoutes())].filter(({ peers }) => peers !== undefined)
}

function rightOf({ policy, action, isOpenToTokens }: Route): string {
  if (policy === 'none') return 'none, or as described'
  if (action !== undefined) return code(action)
  return isOpenToTokens ? 'any token' : 'owner only'
}

function errorsPage(): string {
  return page('Error codes', [
    'Every error has a code and a message, and most have a hint. A command prints them on stderr, and `--json` or the HTTP API\n' +
      'gives `{"error":{"code","message","hint"}}`. Programs should branch on the code, because the wording may change.',
    '## Exit codes',
    table(
      ['exit code', 'meaning'],
      Object.entries(EXIT).map(([name, exit]) => [String(exit), EXIT_MEANINGS[name as keyof typeof EXIT]]),
    ),
    '## Codes',
    table(
      ['code', 'exit', 'HTTP', 'meaning'],
      sortedBy(Object.entries(ERRORS), ([name]) => name).map(([name, { exit, status, meaning }]) => [
        code(name),
        String(exit),
        String(status),
        meaning,
      ]),
    ),
  ])
}

/** Reads the source, because a feature registers its metrics only once it runs. */
function metricsPage(): string {
  const metrics = globSync('node/**/*.ts', { cwd: ROOT })
    .flatMap((file) => [...readFileSync(join(ROOT, file), 'utf8').matchAll(METRIC)])
    .map(([, name, help]) => [code(name!), help!])
  return page('Metrics', [
    '[Operations](../operate/operations.md#metrics) explains how to scrape a node. Its answer also shows the labels.',
    table(
      ['metric', 'meaning'],
      sortedBy(metrics, ([name]) => name!),
    ),
  ])
}

/** Sorts by code units, so that neither the order of the features nor the locale changes a page. */
function sortedBy<T>(items: readonly T[], nameOf: (item: T) => string): T[] {
  return items.toSorted((a, b) => Number(nameOf(a) > nameOf(b)) - Number(nameOf(a) < nameOf(b)))
}

function code(text: string): string {
  return `\`${text}\``
}

function table(header: string[], rows: string[][]): string {
  const line = (cells: string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|').replaceAll('\n', ' ')).join(' | ')} |`
  return [header, header.map(() => '---'), ...rows].map(line).join('\n')
}

function page(title: string, blocks: string[]): string {
  const notice = '<!-- Do not edit this page. `node test/tools/reference.ts` writes it from the code. -->'
  return `${[`# ${title}`, notice, ...blocks].join('\n\n')}\n`
}

if (import.meta.main)
  for (const [path, text] of Object.entries(await referencePages())) await writeFile(join(ROOT, path), text)
