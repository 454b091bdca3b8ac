import type { Register } from '../../base/cli/program.ts'
import type { Feature } from '../../base/host/feature.ts'
// oxlint-disable-next-line import/no-unassigned-import -- it registers the features
import '../../features.ts'
import { admin } from '../../ops/admin/feature.ts'
import { allFeatures } from '../../base/host/catalog.ts'

type Verbs = NonNullable<Feature['verbs']>

/** `run` starts all features, so no feature can declare it. Help lists it before `stop`. */
const RUN: Verbs = { run: () => import('./cli-run.ts') }

/** Every verb. Only the one that is called gets loaded. */
export const VERBS: Verbs = Object.fromEntries(
  allFeatures().flatMap((feature) =>
    Object.entries({ ...(feature === admin && RUN), ...feature.verbs }).map(([name, load]) => [
      name,
      () => loadVerb(name, load, feature),
    ]),
  ),
)

/** Loads a verb with the subcommands that other features add to it. */
async function loadVerb(name: string, load: Verbs[string], { helpTopic }: Feature): Promise<{ register: Register }> {
  const added = allFeatures().flatMap(({ subcommands }) => subcommands?.[name]?.() ?? [])
  const [own, ...others] = await Promise.all([load(), ...added])
  return {
    async register(program, io) {
      await own.register(program, io, async () => (await import('./start-quietly.ts')).startQuietly(io))
      const verb = program.commands.find((one) => one.name() === name)!
      if (helpTopic !== undefined && !verb.helpGroup()) verb.helpGroup(helpTopic)
      for (const { register } of others) await register(verb, io)
    },
  }
}

/** Finds a verb by its name, or by the plural that some verbs have as an alias. */
export function loaderOf(word: string): (typeof VERBS)[string] | undefined {
  const name = [word, word.replace(/s$/, '')].find((one) => Object.hasOwn(VERBS, one))
  return name === undefined ? undefined : VERBS[name]
}
