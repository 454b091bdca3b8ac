// The verbs that need no node.
import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { Option, type Command } from 'commander'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { writeNew } from '../../../../base/cli/output.ts'
import { examples, pairArgument } from '../../../../base/cli/program.ts'
import { printable } from '../../../../base/cli/text.ts'
import { pack, parseJson, PROFILE_HELP, readProfile, shown } from './cli-parts.ts'
import type { TrialStep } from '../trial.ts'

/** These files lie in a folder with the example's name, and are written beside the script. */
const COMPANIONS: Record<string, string[]> = { assistant: ['webhook.ts', 'profile.json', 'profile.schema.json'] }
const TYPES = 'kairos-agent.d.ts'
/** In the installed package this module lies in dist/, and the examples lie beside that. */
const EXAMPLES = new URL(
  'bootstrap/examples/agents/',
  new URL('../../../../..', import.meta.url).href.replace(/dist\/$/, ''),
)

export function registerNew(parent: Command, io: Io): void {
  const choices = ['counter', 'release', 'scaler', 'assistant']
  const command = parent
    .command('new')
    .description('write an example agent, and its types beside it')
    .argument('[file]', 'the file to create; the default is the name of the example')
    .addOption(new Option('--example <name>', 'the example to write').choices(choices).default('counter'))
    .action(async (given: string | undefined, { example }: { example: string }) => {
      const named = given ?? example
      if (/\.m?js$/.test(named)) throw new CodedError('E_INVALID_INPUT', 'the examples are TypeScript: name a .ts file')
      const file = /\.m?ts$/.test(named) ? named : `${named}.ts`
      const others = (COMPANIONS[example] ?? []).map((name) => join(dirname(file), name))
      const taken = [file, ...others].find((path) => existsSync(path)) ?? others.find((path) => path === join(file))
      if (taken !== undefined)
        throw new CodedError('E_INVALID_INPUT', `${taken} already exists`, {
          hint: taken === file ? 'name another file' : 'name a file in another folder',
        })
      const types = join(dirname(file), TYPES)
      await writeNew(file, [readFileSync(new URL(`${example}.ts`, EXAMPLES))])
      for (const path of others) await writeNew(path, [readFileSync(new URL(`${example}/${basename(path)}`, EXAMPLES))])
      if (!existsSync(types)) await writeNew(types, [readFileSync(new URL(TYPES, EXAMPLES))])
      const beside = others.length === 0 ? '' : `, with ${others.join(', ')}`
      await io.document({ file, types }, () => printable(`wrote ${file}${beside}; its first lines say how to start it`))
    })
  examples(command, 'kairos agent new counter.ts', 'kairos agent new release.ts --example release')
}

function stepText({ method, reply, state, timers, sends, effects, logs }: TrialStep): string {
  const lines = [
    ...logs.map((line) => `log ${line}`),
    ...timers.map(({ name, delay }) => (delay === null ? `cancel ${name}` : `after ${delay} ms: ${name}`)),
    ...sends.map(({ to, method: called, arg }) => `send ${to} ${called} ${shown(arg)}`),
    ...effects.map(({ skill, params }) => `do ${skill} ${shown(params)}`),
    `state ${shown(state)}`,
  ]
  return [`${method} -> ${shown(reply)}`, ...lines.map((line) => `  ${line}`)].map(printable).join('\n')
}

export function registerTest(parent: Command, io: Io): void {
  type Flags = { arg?: Record<string, string>; answer?: Record<string, string>; profile?: string }
  const command = parent
    .command('test')
    .description('try the methods of a script on this machine, and show their effects without performing them')
    .argument('<file>', 'the script')
    .argument('[steps...]', 'each is METHOD or METHOD=JSON; without any, the methods are listed')
    .option('--arg <key=value>', 'a value for me.args; may be repeated', pairArgument)
    .option('--profile <file>', PROFILE_HELP)
    .option('--answer <skill=json>', 'what me.call returns for a skill; may be repeated', pairArgument)
    .action(async (file: string, steps: string[], { arg: args = {}, answer = {}, profile: given }: Flags) => {
      const profile = given === undefined ? undefined : await readProfile(io, given)
      const messages = steps.map((step) => {
        const [method = '', ...json] = step.split('=')
        return { method, ...(json.length > 0 && { arg: parseJson(`the argument of ${method}`, json.join('=')) }) }
      })
      const answers = new Map(Object.entries(answer).map(([skill, json]) => [skill, parseJson(skill, json)]))
      const { tryScript } = await import('../trial.ts')
      for await (const row of tryScript(await pack(file), messages, { args, profile, answers }))
        await io.row(row, () => ('methods' in row ? printable(`methods: ${row.methods.join(', ')}`) : stepText(row)))
    })
  examples(command, 'kairos agent test counter.ts add=2 add=3 total')
}
