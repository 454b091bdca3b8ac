import type { Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable } from '../../../base/cli/text.ts'
import { releaseMember } from './routes.ts'

export const register: Register = (members, io) => {
  routeVerb(members, io, releaseMember, {
    description: 'end the quarantine of a member (peer id or name) that kept losing contact',
    examples: ['kairos member release alpha-2'],
    text: ({ name, wasQuarantined }) =>
      printable(`${name} ${wasQuarantined ? 'is released from' : 'is not in'} quarantine`),
  })
}
