import { examples, type Register } from '../../../base/cli/program.ts'
import { readText } from '../../../base/cli/read-text.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable, printableLines } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { checkPolicy, MAX_POLICY_BYTES, setPolicy, showPolicy } from './routes.ts'

export const register: Register = (program, io) => {
  const policy = program.command('policy').description('forbid calls, whatever a token allows')
  examples(policy, 'kairos policy set rules.cedar', 'kairos policy check shop name.set prod')
  routeVerb(policy, io, setPolicy, {
    flags: { text: { value: 'file', help: 'the file with the rules' } },
    description: 'replace the Cedar rules of the cell (- reads stdin); an empty file removes them',
    examples: ['kairos policy set rules.cedar', 'kairos policy set /dev/null'],
    meant: async ({ text: file }) => ({ text: await readText(io, file, MAX_POLICY_BYTES) }),
    text: ({ rules: { length } }) => `the policy now has ${length || 'no'} ${length === 1 ? 'rule' : 'rules'}`,
  })
  routeVerb(policy, io, showPolicy, {
    name: 'get',
    description: 'print the rules of the cell',
    examples: ['kairos policy get'],
    text: ({ text }) => (text === '' ? '// The cell has no policy.' : printableLines(text)),
  })
  routeVerb(policy, io, checkPolicy, {
    arguments: ['subject', 'action', 'resource'],
    description: 'name the rule that forbids a call; exit code 8 if there is one',
    examples: ['kairos policy check shop name.set prod', 'kairos policy check shop name.read pro --prefix'],
    text: ({ rule }) => (rule === null ? 'allowed: no rule forbids it' : printable(`forbidden by ${rule}`)),
    exitCode: ({ isAllowed }) => (isAllowed ? EXIT.ok : EXIT.denied),
  })
}
