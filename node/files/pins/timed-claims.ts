import { editClaims, type Proposer } from './claim-writer.ts'
import { described, withAtLeast } from './claims.ts'

/** Claims content for a feature until a time. Other claims on the same content, and its name, stay as they are. */
export async function claimUntil(
  proposer: Proposer,
  cids: readonly string[],
  { by, name, expires }: { by: string; name: string; expires: number },
): Promise<void> {
  await editClaims(proposer, (edit) => {
    for (const cid of cids) {
      const pin = edit.get(cid) ?? described(undefined, { name }, by)
      edit.put(cid, withAtLeast(pin, by, { mode: 'recursive', expires }))
    }
  })
}
