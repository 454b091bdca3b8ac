import { generateKeyPair } from '@libp2p/crypto/keys'
import { entriesFrom } from '../../unit/records/journal/entries.ts'
import { journalOf, showJournal } from '../../helpers/sensing/journal-host.ts'
import { startLibp2p } from '../../helpers/network/libp2p-pair.ts'

/** So many nodes in one process, each with a journal that gets an entry a second. Tells its parent where they are. */
const count = Number(process.argv[2])
const addresses = await Promise.all(
  Array.from({ length: count }, async (_, at) => {
    const key = await generateKeyPair('Ed25519')
    const libp2p = await startLibp2p({ privateKey: key })
    const journal = await journalOf(libp2p.peerId.toString(), key, [])
    await showJournal(
      libp2p,
      () => journal,
      () => undefined,
    )
    const entries = entriesFrom(at, 1_000)
    let next = 0
    setInterval(() => {
      const { v: _v, t: _t, ...entry } = entries[next++ % entries.length]!
      journal.say(entry)
    }, 1_000)
    return libp2p.getMultiaddrs()[0]!.toString()
  }),
)
process.send!(addresses)
process.on('disconnect', () => process.exit())
