import { advise } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { printable } from '../../base/cli/text.ts'
import { contentMeant } from '../pins/index.ts'
import { listPublic, showGatewayUrl } from './routes.ts'

export const register: Register = (program, io) => {
  const gateway = program.command('gateway').description('show public content and its addresses on the gateway')
  examples(gateway, 'kairos gateway ls')
  routeVerb(gateway, io, showGatewayUrl, {
    name: 'url',
    arguments: ['path'],
    flags: { path: { value: 'cid' } },
    description: 'print the address at which a browser opens a CID or a @NAME',
    examples: ['kairos gateway url @site'],
    meant: async ({ path }, client) => ({ path: await contentMeant(client, path) }),
    text: ({ url, isStable }) => {
      if (!isStable && io.stderr.isTTY === true)
        advise(io, 'a name that you publish with `kairos name publish` has an address that survives changes')
      return url
    },
  })
  routeVerb(gateway, io, listPublic, {
    name: 'ls',
    description: 'list the public pins that the gateway of this node serves',
    examples: ['kairos gateway ls --json'],
    text: ({ cid, name, url, problem }) =>
      io.flags.quiet === undefined ? printable([url, name, problem && `(${problem})`].filter(Boolean).join('  ')) : cid,
  })
}
