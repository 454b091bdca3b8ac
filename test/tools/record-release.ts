// Records what the manual of this checkout shows in test/fixtures/released, so that the tests hold later commits to it.
// Delete the lists of the release before it.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ERRORS } from '../../node/features.ts'
import { KEYS } from '../../node/app/start/configuration.ts'
import { VERBS } from '../../node/app/start/verb-table.ts'
import { shownVerbs } from '../../node/base/cli/help.ts'
import { createProgram } from '../../node/base/cli/program.ts'
import { skillsOf } from '../../node/extras/compute/agents/index.ts'
import { ENTRY_POINTS, pathsOf } from '../helpers/api/export-shapes.ts'
import { ROUTES } from '../helpers/api/routes.ts'
import { Stage } from '../helpers/processes.ts'

const [release] = process.argv.slice(2)
if (!/^[0-9a-f]{7}$/.test(release ?? '')) {
  console.error('Name the released commit by its first seven digits: node test/tools/record-release.ts COMMIT')
  process.exit(2)
}

const mapValues = (entries, map) => Object.fromEntries([...entries].map(([key, value]) => [key, map(value)]))
const routeName = ({ method, path }) => `${method} ${path}`
const isRequired = (param) => param._zod.optin === undefined

/** Gives each entry of the first levels a line of its own. */
function format(value, levels, indent = '') {
  if (typeof value !== 'object' || levels === 0) return JSON.stringify(value)
  const [isList, inner] = [Array.isArray(value), `${indent}  `]
  const lines = Object.entries(value).map(
    ([key, one]) => `${inner}${isList ? '' : `"${key}": `}${format(one, levels - 1, inner)}`,
  )
  return `${isList ? '[' : '{'}\n${lines.join(',\n')}\n${indent}${isList ? ']' : '}'}`
}

function describeVerbs(command, name) {
  const args = command.registeredArguments
  const own = {
    arguments: args.map((arg) => (arg.required ? '<%>' : '[%]').replace('%', arg.name() + (arg.variadic ? '...' : ''))),
    choices: args.some((arg) => arg.argChoices) ? args.map((arg) => arg.argChoices ?? null) : undefined,
    options: Object.fromEntries(
      command.options
        .filter((one) => !one.hidden)
        .map((one) => [one.flags, { choices: one.argChoices, env: one.envVar }]),
    ),
  }
  const plurals = command.aliases().map((word) => [`kairos ${word}`, own])
  const below = shownVerbs(command).flatMap((inner) => describeVerbs(inner, `${name} ${inner.name()}`))
  return [[name, own], ...(command.parent?.parent === null ? plurals : []), ...below]
}

function describeRoute(route) {
  const params = mapValues(Object.entries(route.params.shape), (one) => (isRequired(one) ? 'required' : 'optional'))
  return [routeName(route), { policy: route.policy, params, accepts: route.accepts, produces: route.produces }]
}

function describeShape(value) {
  if (value === null) return 'null'
  if (Array.isArray(value)) return value.slice(0, 1).map(describeShape)
  return typeof value === 'object' ? mapValues(Object.entries(value), describeShape) : typeof value
}

function describeMetrics(text) {
  return [...text.matchAll(/^# TYPE (kairos_\S+) (\w+)\n([^#\n]*)/gm)].map(([, name, type, sample]) => [
    name,
    { type, labels: [...sample.matchAll(/(\w+)="/g)].map(([, label]) => label) },
  ])
}

/** Reads a new node's metrics, and every document that needs no parameter. */
async function askNode(stage) {
  await stage.did('one', ['init', '--profile', 'test'])
  await stage.run('one')
  await stage.did('one', ['add', '-', '--pin', '--wait'], { input: 'content' })
  const read = (name) => readFileSync(stage.path('one', name), 'utf8').trim()
  const headers = { authorization: `Bearer ${read('api.token')}`, accept: 'application/json, */*' }
  const metrics = describeMetrics(await (await fetch(`${read('api')}/metrics`, { headers })).text())
  const documents = {}
  for (const route of ROUTES.filter((one) => routeName(one).startsWith('GET /api/v1/') && one.answers.document)) {
    if (Object.values(route.params.shape).some(isRequired) || route.path.endsWith('/openapi.json')) continue
    const response = await fetch(read('api') + route.path, { headers })
    if (response.ok) documents[routeName(route)] = describeShape(await response.json())
  }
  return { metrics, documents }
}

const program = createProgram()
for (const load of Object.values(VERBS)) await (await load()).register(program, {})
const exported = {}
for (const [entry, file] of Object.entries(ENTRY_POINTS))
  exported[entry] = Object.entries(await import(`../../${file}`)).flatMap(([name, value]) => pathsOf(value, name))
const stage = await Stage.open()
const { metrics, documents } = await askNode(stage).finally(() => stage.close())
const files = {
  surface: {
    commands: Object.fromEntries(describeVerbs(program, 'kairos')),
    routes: Object.fromEntries(ROUTES.map(describeRoute)),
    keys: Object.fromEntries(
      KEYS.values().map(({ key, type, allowed, default: initial = null }) => [
        key,
        { type, allowed, default: initial },
      ]),
    ),
    errors: mapValues(Object.entries(ERRORS), ({ exit, status }) => [exit, status]),
    metrics: Object.fromEntries(metrics),
  },
  documents,
  exports: exported,
  skills: mapValues(skillsOf(ROUTES), routeName),
}
const folder = join(import.meta.dirname, '../fixtures/released', release)
mkdirSync(folder, { recursive: true })
for (const [name, content] of Object.entries(files))
  writeFileSync(join(folder, `${name}.json`), `${format(content, name === 'documents' ? 1 : 2)}\n`)
