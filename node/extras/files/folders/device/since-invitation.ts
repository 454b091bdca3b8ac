import { countListsBefore, readVersion, type Get, type Version } from '../format/index.ts'

/** Returns a test for whether a version is older than this node's invitation. A version that cannot be read is not. */
export function beforeInvitation(get: Get, head: Version, peerId: string): (cid: string) => Promise<boolean> {
  const lists = countListsBefore(head.access, peerId)
  return (cid) =>
    readVersion(get, cid, head.id).then(
      ({ access }) => access.lists.length <= lists,
      () => false,
    )
}
