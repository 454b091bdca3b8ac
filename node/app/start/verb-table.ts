import type { Command } from 'commander'
import type { Register } from '../../base/cli/program.ts'
import type { Feature } from '../../base/host/feature.ts'
// oxlint-disable-next-line import/no-unassigned-import -- it registers the features
import '../../features.ts'
import { admin } from '../../ops/admin/feature.ts'
import { allFeatures } from '../../base/host/catalog.ts'

type Verbs = NonNullable<Feature['verbs']>

/** `run` starts all features, so no feature can declare it. Help lists it before `stop`. */
const RUN: Verbs = { run: () => import('./cli-run.ts') }

const DECLARED = allFeatures().flatMap((feature) =>
  Object.entries({ ...(feature === admin && RUN), ...feature.verbs }).map(([name, load]) => ({ name, load, feature })),
)

/** Every verb. Only the one that is called gets loaded. */
export const VERBS: Verbs = Object.fromEntries(
  DECLARED.map(({ name, load, feature }) => [name, () => loadVerb(name, load, feature)]),
)

/** Adds every verb without loading it. That is enough for the overview and for suggestions, but such a verb cannot run. */
export function outlineVerbs(program: Command): void {
  for (const { name, feature } of DECLARED) label(program.command(name), feature)
}

function label(verb: Command, { helpTopic, verbLabels }: Feature): void {
  const { topic = helpTopic, alias } = verbLabels?.[verb.name()] ?? {}
  if (topic !== undefined) verb.helpGroup(topic)
  if (alias !== undefined) verb.alias(alias)
}

/** Loads a verb with the subcommands that other features add to it. */
async function loadVerb(name: string, load: Verbs[string], feature: Feature): Promise<{ register: Register }> {
  const added = allFeatures().flatMap(({ subcommands }) => subcommands?.[name]?.() ?? [])
  const [own, ...others] = await Promise.all([load(), ...added])
  return {
    async register(program, io) {
      await own.register(program, io, async () => (await import('./start-quietly.ts')).startQuietly(io))
      const verb = program.commands.find((one) => one.name() === name)!
      label(verb, feature)
      for (const { register } of others) await register(verb, io)
    },
  }
}

/** Finds a verb by its name, or by the plural that some verbs have as an alias. */
export function loaderOf(word: string): (typeof VERBS)[string] | undefined {
  const name = [word, word.replace(/s$/, '')].find((one) => Object.hasOwn(VERBS, one))
  return name === undefined ? undefined : VERBS[name]
}
