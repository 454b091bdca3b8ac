import { examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { humanSize, table } from '../../../base/cli/text.ts'
import { changeSpace, createSpace, listSpaces, removeSpace, type SpaceDocument } from './routes.ts'

export const register: Register = (program, io) => {
  const space = program.command('space').description('manage the spaces that hold registers')
  examples(space, 'kairos space create crew', 'kairos space ls')
  routeVerb(space, io, createSpace, {
    flags: { writers: { value: 'cells' }, share: { value: 'cells' } },
    examples: ['kairos space create crew --writers alpha,beta'],
    text: ({ name, writers }) => `the space ${name} can be written by ${writers.join(', ')}`,
  })
  routeVerb(space, io, changeSpace, {
    arguments: ['name'],
    flags: { share: { value: 'cells' } },
    examples: ['kairos space set crew --share mesh', 'kairos space set crew --share none'],
    text: ({ name, audience }) =>
      `this cell shares the space ${name} with ${audience.join(', ') || 'its writers only'}`,
  })
  routeVerb(space, io, removeSpace, {
    description: 'remove a space and its registers from every node; this cannot be undone',
    examples: ['kairos space rm crew', 'kairos space rm crew --force'],
    text: ({ name }) => `removed the space ${name}`,
  })
  routeVerb(space, io, listSpaces, {
    name: 'ls',
    isDefault: true,
    description: 'list the spaces; nodes that show the same digest hold the same values',
    examples: ['kairos space ls'],
    text: ({ spaces }) =>
      spaces.length === 0
        ? 'this node holds no spaces'
        : table(['NAME', 'WRITERS', 'KEYS', 'SIZE', 'DIGEST', 'DELETED KEYS'], spaces.map(cellsOf)),
  })
}

function cellsOf({ name, writers, keys, deletedKeys, bytes, digest }: SpaceDocument): string[] {
  return [name, writers.join(','), `${keys}`, humanSize(bytes), digest.slice(0, 12) || '-', `${deletedKeys ?? '-'}`]
}
