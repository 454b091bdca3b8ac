import { advise, forThisNode } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { allowTenant, freeReleased, removeTenant, showHosting } from './routes.ts'
import { EVERY_OPERATOR } from './schemas.ts'
import { allowedText, freedText, hostingText, removedText } from './text.ts'

export const register: Register = (program, io) => {
  const host = program.command('host').description('keep copies for other operators')
  examples(host, 'kairos host allow alpha --space 100GiB', 'kairos host ls')
  routeVerb(host, io, allowTenant, {
    arguments: ['cell'],
    description: 'let another cell keep pins and folders here, or change its allowance; `mesh` means each operator',
    flags: {
      spaceBytes: { help: 'how much it may keep' },
      retainSeconds: { value: 'time', help: 'how long content stays after the tenant releases it; 30d by default' },
      share: {
        value: 'cells',
        help: 'if the tenant has lost all its machines, let this new cell read its pins; `none` ends that',
      },
    },
    examples: [
      'kairos host allow alpha --space 100GiB',
      'kairos host allow mesh --space 10GiB',
      'kairos host allow alpha --space 1TiB --retain 90d',
      'kairos host allow alpha --space 100GiB --share rescue',
    ],
    text: (document) => forThisNode(io, allowedText(document)),
    after({ warnings = [] }, { cell, share }) {
      if (io.flags.json !== undefined || cell === EVERY_OPERATOR) return
      for (const line of warnings) io.note(line)
      if (share?.some((word) => word !== 'none')) io.note(`${share.join(', ')} may read the pins of ${cell}`)
      advise(io, `${cell} can now use --with in \`pin add\`, \`folder add\` and \`memory keep\``)
    },
  })
  routeVerb(host, io, showHosting, {
    name: 'ls',
    isDefault: true,
    description: 'list the tenants of this cell and its hosts, with the space that is used',
    examples: ['kairos host ls', 'kairos host ls --json'],
    text: (document) => hostingText(io, document),
  })
  routeVerb(host, io, freeReleased, {
    description: 'free the room of the versions that a tenant has released; its current copies stay',
    warning: ({ cell }) =>
      `${cell} will no longer be able to get back what it has released, for example after a theft.`,
    examples: ['kairos host free alpha'],
    text: freedText,
  })
  routeVerb(host, io, removeTenant, {
    description: 'stop hosting a cell; its content stays for the retention time',
    warning: ({ cell, now }) =>
      cell === EVERY_OPERATOR
        ? 'Only the present tenants will keep their space.'
        : `The copies of ${cell} will be unpinned ${now ? 'at once' : 'after the retention time'}.`,
    examples: ['kairos host rm alpha', 'kairos host rm alpha --now'],
    text: (document) => forThisNode(io, removedText(document)),
  })
}
