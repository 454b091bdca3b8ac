import type { Register } from '../../base/cli/program.ts'
import type { Feature } from '../../base/host/feature.ts'
import { FEATURES } from '../../features.ts'
import { admin } from '../../ops/admin/feature.ts'

type Verbs = NonNullable<Feature['verbs']>

/** These verbs start a node with all features, so no feature can declare them. Help lists `run` before `stop`. */
const RUN: Verbs = { run: () => import('./cli-run.ts'), recover: () => import('./cli-recover.ts') }

const DECLARED = FEATURES.map((feature): Verbs => ({ ...(feature === admin && RUN), ...feature.verbs }))

/** Every verb. Only the one that is called gets loaded. */
export const VERBS: Verbs = Object.fromEntries(
  DECLARED.flatMap((verbs) => Object.entries(verbs)).map(([name, load]) => [name, () => withSubcommands(name, load)]),
)

async function withSubcommands(
  name: string,
  load: () => Promise<{ register: Register }>,
): Promise<{ register: Register }> {
  const added = FEATURES.flatMap(({ subcommands }) => subcommands?.[name]?.() ?? [])
  const [verb, ...others] = await Promise.all([load(), ...added])
  return {
    async register(program, io) {
      await verb.register(program, io)
      for (const { register } of others)
        await register(
          program.commands.find((one) => one.name() === name)!,
          io,
        )
    },
  }
}

/** Finds a verb by its name, or by the plural that some verbs have as an alias. */
export function loaderOf(word: string): (typeof VERBS)[string] | undefined {
  const name = [word, word.replace(/s$/, '')].find((one) => Object.hasOwn(VERBS, one))
  return name === undefined ? undefined : VERBS[name]
}
