import { CodedError } from '../../protocols/shared/errors.ts'
import { createClient } from '../cli/client.ts'
import { readInput } from '../cli/input.ts'
import { examples, type Register } from '../cli/program.ts'
import { routeVerb } from '../cli/route-verb.ts'
import { printable } from '../cli/text.ts'
import { EXIT } from '../host/error-kinds.ts'
import { checkPolicy, MAX_POLICY_BYTES, setPolicy, showPolicy } from './routes.ts'

export const register: Register = (program, io) => {
  const policy = program.command('policy').description('forbid calls, whatever a token allows').helpGroup('Cluster')
  examples(policy, 'kairos policy set rules.cedar', 'kairos policy check shop name.set prod')
  const set = policy
    .command('set <file>')
    .description('replace the Cedar rules of the cell (- reads stdin); an empty file removes them')
    .action(async (file: string) => {
      const text = await readPolicy(file === '-' ? io.stdin : readInput(file, io.signal))
      const document = await createClient(io).ask(setPolicy, { text })
      const { length } = document.rules
      await io.document(document, () => `the policy now has ${length || 'no'} ${length === 1 ? 'rule' : 'rules'}`)
    })
  examples(set, 'kairos policy set rules.cedar', 'kairos policy set /dev/null')
  routeVerb(policy, io, showPolicy, {
    name: 'show',
    description: 'print the rules of the cell',
    examples: ['kairos policy show'],
    text: ({ text }) => (text === '' ? '// The cell has no policy.' : text.replace(/[^\r\n\t]+/g, printable)),
  })
  routeVerb(policy, io, checkPolicy, {
    name: 'check',
    arguments: ['subject', 'action', 'resource'],
    description: 'name the rule that forbids a call; exit code 8 if there is one',
    examples: ['kairos policy check shop name.set prod', 'kairos policy check shop name.read pro --prefix'],
    text: ({ rule }) => (rule === null ? 'allowed: no rule forbids it' : printable(`forbidden by ${rule}`)),
    exitCode: ({ isAllowed }) => (isAllowed ? EXIT.ok : EXIT.denied),
  })
}

async function readPolicy(input: AsyncIterable<Uint8Array>): Promise<string> {
  let bytes = Buffer.alloc(0)
  for await (const chunk of input) {
    bytes = Buffer.concat([bytes, chunk])
    if (bytes.length > MAX_POLICY_BYTES)
      throw new CodedError('E_POLICY_INVALID', 'the policy is larger than the limit of 64 KiB', { hint: 'shorten it' })
  }
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new CodedError('E_POLICY_INVALID', 'the policy is not UTF-8 text', { hint: 'save the file as UTF-8' })
  }
}
