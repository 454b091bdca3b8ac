import { kairos } from '../../../../protocols/shared/advice.ts'
import { advise } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable } from '../../../base/cli/text.ts'
import { contentMeant } from '../../../files/pins/index.ts'
import { listPublic, showGatewayUrl, type Announcement } from './routes.ts'

function announced({ peers, problem, waiting, omitted }: Announcement): string {
  if (peers === 0) return problem === null ? '(not announced yet)' : `(not announced: ${problem})`
  if (problem !== null) return `(announcement not ${waiting ? 'complete' : 'renewed'}: ${problem})`
  const parts = [
    `announced to ${peers} ${peers === 1 ? 'peer' : 'peers'}`,
    waiting && `blocks still to announce: ${waiting}`,
    omitted && `blocks beyond ipfs.peer.max_announced_blocks: ${omitted}`,
  ]
  return `(${parts.filter(Boolean).join('; ')})`
}

export const register: Register = (program, io) => {
  const gateway = program.command('gateway').description('show public content and its addresses on the gateway')
  examples(gateway, 'kairos gateway ls')
  routeVerb(gateway, io, showGatewayUrl, {
    flags: { path: { value: 'cid' } },
    description: 'print the address at which a browser opens a CID or a @NAME',
    examples: ['kairos gateway url @site'],
    meant: async ({ path }, client) => ({ path: await contentMeant(client, path) }),
    text: ({ url, isStable }) => {
      if (!isStable)
        advise(io, `a name that you publish with ${kairos('name publish')} has an address that survives changes`)
      return url
    },
  })
  routeVerb(gateway, io, listPublic, {
    name: 'ls',
    description: 'list the public pins that this node serves, and whether its public peer has announced them',
    examples: ['kairos gateway ls --json'],
    none: 'This node serves no public pin. A full node serves them if it was started with `gateway.port` or `ipfs.peer.listen` set.',
    text: ({ cid, name, url, problem, announcement }) => {
      const parts = [url, name, problem && `(${problem})`, announcement && announced(announcement)]
      return io.flags.quiet === undefined ? printable(parts.filter(Boolean).join('  ')) : cid
    },
  })
}
