import { type StatDocument, describeAttributes, statContent } from '../content/index.ts'
import type { Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { contentToRead } from '../pins/index.ts'
import { humanSize, list } from '../../base/cli/text.ts'

export const register: Register = (program, io) => {
  routeVerb(program, io, statContent, {
    flags: { path: { value: 'cid' } },
    meant: async (given, client) => ({ ...given, path: await contentToRead(client, io, given.path) }),
    description: 'show the size and type of a CID or CID/path',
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
