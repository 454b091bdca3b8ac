/** Serves `/s/` on the public listener: the viewer, and the encrypted parts of the links that work. */
import { folderHome } from '../../files/folders/index.ts'
import type { PublicHandler } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { Reply } from '../../../base/http/reply.ts'
import { BYTES_TYPE } from '../../../base/http/route.ts'
import { pageFile } from './files.ts'

const FILE = /^\/s\/(viewer\.js|viewer\.css|older\.js|icon\.svg)$/
const PART = /^\/s\/(b[a-z2-7]{58})\/(manifest|\d{1,5})$/
const TEXT = { 'content-type': 'text/plain; charset=utf-8' }

export function create(node: NodeContext): PublicHandler {
  return async ({ path, header, signal }) => {
    const [, cid, part] = PART.exec(path) ?? []
    // The viewer also answers for a link that was cut, so that it can say so.
    if (cid === undefined) return pageFile(FILE.exec(path)?.[1] ?? 'viewer.html', header)
    try {
      const home = node.cellState && (await node.load(folderHome))
      const body = await home?.links?.read(cid, part === 'manifest' ? part : Number(part), signal)
      if (body === undefined) return new Reply(410, TEXT, 'This link has expired or was revoked.\n')
      return new Reply(200, { 'content-type': BYTES_TYPE, 'content-disposition': 'attachment' }, body)
    } catch (error) {
      // The cause may name members of the cell, which is none of a visitor's business.
      node.log.forComponent('kairos:page').debug('a link could not be served', { error })
      return new Reply(503, TEXT, 'The file cannot be delivered now. Try again later.\n')
    }
  }
}
