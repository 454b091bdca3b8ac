import { expect } from 'chai'
import { Command } from 'commander'
import { ROUTES } from '../../helpers/api/routes.ts'
import { createProgram } from '../../../node/base/cli/program.ts'
import { declaredTable } from '../../../node/base/host/catalog.ts'
import { skillsOf } from '../../../node/extras/compute/agents/index.ts'
import { ERRORS } from '../../../node/features.ts'
import { KEYS } from '../../../node/app/start/configuration.ts'
import { ENTRY_POINTS, pathsOf } from '../../helpers/api/export-shapes.ts'
import { LAST_RELEASE, readExports, readSkills, readSurface } from '../../helpers/releases.ts'
import { VERBS } from '../../../node/app/start/verb-table.ts'

/** What the manual of the last release shows may grow. A name goes only with an entry in docs/upgrading.md. */
describe(`what release ${LAST_RELEASE} offered`, () => {
  const released = readSurface()

  it('has every verb, argument and flag', async () => {
    const commands = await commandsOfToday()
    for (const [name, { arguments: args, choices, options }] of Object.entries(released.commands)) {
      const command = commands.get(name)
      expect(command, name).to.not.equal(undefined)
      args.forEach((arg, index) => expect(takes(command!, index, arg), `${name} ${arg}`).to.equal(true))
      choices?.forEach((allowed, index) => {
        // The help of `query` lists only a few of its topics.
        const topics = name === 'kairos query' && index === 0 ? Object.keys(declaredTable('queries')) : undefined
        const today = topics ?? command!.registeredArguments[index]?.argChoices ?? allowed
        expect(today ?? [], `choices of ${name}`).to.include.members(allowed ?? [])
      })
      for (const [flags, option] of Object.entries(options)) checkOption(name, command!, flags, option)
    }
  })

  it('has every route, with its parameters and types', () => {
    for (const [name, { policy, params, accepts, produces }] of Object.entries(released.routes)) {
      const route = ROUTES.find(({ method, path }) => `${method} ${path}` === name)
      expect(route, name).to.not.equal(undefined)
      expect(route!.policy, name).to.equal(policy)
      expect(route!.accepts, name).to.include.members(accepts)
      expect(route!.produces, name).to.include.members(produces)
      const { shape } = route!.params
      expect(Object.keys(shape), name).to.include.members(Object.keys(params))
      const required = Object.keys(shape).filter((param) => shape[param]._zod.optin === undefined)
      for (const param of required) expect(params[param], `${name} ${param}`).to.equal('required')
    }
  })

  it('has every name of a skill, for the same route', () => {
    const today = skillsOf(ROUTES)
    for (const [name, route] of Object.entries(readSkills()))
      expect(`${today.get(name)?.method} ${today.get(name)?.path}`, name).to.equal(route)
  })

  it('has every key of the configuration, with its default', () => {
    for (const [key, { type, default: initial }] of Object.entries(released.keys)) {
      expect(KEYS.get(key)?.type, key).to.equal(type)
      const today = KEYS.get(key)?.default ?? null
      // A node of today may listen in more ways.
      if (Array.isArray(initial)) expect(today, key).to.include.members(initial)
      else expect(today, key).to.deep.equal(initial)
    }
  })

  it('ends every error with its exit code and status', () => {
    for (const [code, [exit, status]] of Object.entries(released.errors)) {
      // A code that no longer occurs misleads no program.
      if (code in ERRORS) expect([ERRORS[code].exit, ERRORS[code].status], code).to.deep.equal([exit, status])
    }
  })

  for (const [entry, paths] of Object.entries(readExports()))
    it(`exports every value of ${entry}, with all its fields and methods`, async () => {
      const library = await import(`../../../${ENTRY_POINTS[entry]}`)
      const today = new Set(Object.entries(library).flatMap(([name, value]) => pathsOf(value, name)))
      expect(paths.filter((path) => !today.has(path))).to.deep.equal([])
    })
})

async function commandsOfToday(): Promise<Map<string, Command>> {
  const program = createProgram()
  const found = new Map<string, Command>()
  for (const load of Object.values(VERBS)) await (await load()).register(program, {} as never)
  const walk = (command: Command, name: string): void => {
    found.set(name, command)
    for (const inner of command.commands)
      for (const word of [inner.name(), ...inner.aliases()]) walk(inner, `${name} ${word}`)
  }
  walk(program, 'kairos')
  return found
}

/** @param arg - `<name>`, `[name]` or with `...`; one that was optional is not required today */
function takes(command: Command, index: number, arg: string): boolean {
  const today = command.registeredArguments[index] ?? command.registeredArguments.at(-1)
  if (today === undefined) return false
  const isThere = index < command.registeredArguments.length || today.variadic
  return isThere && (!today.required || arg.startsWith('<')) && (today.variadic || !arg.includes('...'))
}

function checkOption(
  name: string,
  command: Command,
  flags: string,
  released: { choices?: string[]; env?: string },
): void {
  const [, short] = /(?:^|[ ,])(-\w)\b/.exec(flags) ?? []
  const [, long] = /(--[\w-]+)/.exec(flags) ?? []
  const option = command.options.find((one) => one.long === long)
  expect(option, `${name} ${flags}`).to.not.equal(undefined)
  if (short !== undefined) expect(option!.short, `${name} ${flags}`).to.equal(short)
  if (flags.includes('<')) expect(option!.required || option!.optional, `${name} ${flags}`).to.equal(true)
  else expect(option!.required, `${name} ${flags}`).to.equal(false)
  if (released.choices !== undefined && option!.argChoices !== undefined)
    expect(option!.argChoices, `${name} ${flags}`).to.include.members(released.choices)
  if (released.env !== undefined) expect(option!.envVar).to.equal(released.env)
}
