import { type StatDocument, describeAttributes, statContent } from '../content/index.ts'
import type { Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { atArgument, contentToRead } from '../pins/index.ts'
import { humanSize, list } from '../../base/cli/text.ts'

export const register: Register = (program, io) => {
  routeVerb(program, io, statContent, {
    flags: { path: { value: 'cid' }, at: { value: 'version', parse: atArgument } },
    meant: async ({ at, ...given }, client) => ({ ...given, path: await contentToRead(client, io, given.path, at) }),
    description: 'show the size and type of a CID or a name, with a path below it',
    examples: ['kairos stat bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'],
    text: describe,
  })
}

function describe({ cid, type, size, dagSize, blocks, ...attributes }: StatDocument): string {
  return list([
    ['cid', cid],
    ['type', type],
    ...(type === 'directory' ? [] : [['size', `${humanSize(size)} (${size} bytes)`] as [string, string]]),
    ...describeAttributes(attributes),
    ['stored', `${humanSize(dagSize)} in ${blocks} block${blocks === 1 ? '' : 's'}`],
  ])
}
