import { X509Certificate } from 'node:crypto'
import { requestOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { CellSecrets, CellState } from '../../../mesh/cell/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Grant } from './blocks.ts'
import { authorities, AUTHORITY, records, tokenAuthority, tokenCertify } from './commands.ts'
import { parseRights } from '../../../base/http/right-list.ts'
import type { IssuedToken } from './routes.ts'
import { keyHash, recordName } from './token-status.ts'
import type { TlsFiles } from './types.ts'
import type { Identity } from './x509.ts'

const PURPOSE = 'certificate authority'
const AUTHORITY_LIFETIME_MS = 100 * 365 * 86_400_000

type Sealing = Pick<CellSecrets, 'all' | 'seal' | 'unseal'>

/** The cell's certificate authority. Its key is sealed in the agreed state, so every member can sign. */
export class Certificates {
  readonly #node: Pick<NodeContext, 'clock' | 'membership'>
  readonly #cell: CellState
  readonly #sealing: Sealing

  constructor(node: Pick<NodeContext, 'clock' | 'membership'>, cell: CellState, sealing: Sealing) {
    this.#node = node
    this.#cell = cell
    this.#sealing = sealing
  }

  /** Adds a client certificate to a token. A request that is refused neither creates nor replaces the authority. */
  async certify(issue: () => Promise<IssuedToken>, replacesAuthority = false): Promise<IssuedToken> {
    const { certifyClient } = await import('./x509.ts')
    // No token is issued if this node does not have the cell's secret yet.
    const present = await this.#authority()
    if (present === undefined) await this.#sealing.all()
    const issued = await issue()
    const authority = present === undefined || replacesAuthority ? await this.#found(replacesAuthority) : present
    const validity = { now: this.#node.clock.now(), expires: Date.parse(issued.expires) }
    const client = await certifyClient(authority, issued.subject, issued.id, validity)
    const hash = keyHash(keyOf(new X509Certificate(client.cert)))
    const key: [string, number, string] = [hash, validity.expires, this.#node.membership.self.peerId]
    await this.#cell.submit(requestOf(tokenCertify, { name: recordName(issued), key }))
    return { ...issued, certificate: { ca: authority.cert, ...client } }
  }

  async forServer(hosts: readonly string[], expires: number): Promise<TlsFiles | undefined> {
    const authority = await this.#authority()
    if (authority === undefined) return undefined
    const { certifyServer } = await import('./x509.ts')
    return {
      ca: authority.cert,
      ...(await certifyServer(authority, hosts, { now: this.#node.clock.earliest(), expires })),
    }
  }

  async #authority(): Promise<Identity | undefined> {
    // Another member may have made it a moment ago.
    if (authorities.get(this.#cell.tree, AUTHORITY) === undefined) await this.#cell.read()
    const agreed = authorities.get(this.#cell.tree, AUTHORITY)
    if (agreed === undefined) return undefined
    return { cert: agreed.cert, key: Buffer.from(await this.#sealing.unseal(PURPOSE, agreed.sealedKey)).toString() }
  }

  async #found(replaces: boolean): Promise<Identity> {
    const { createAuthority } = await import('./x509.ts')
    const now = this.#node.clock.now()
    const { cert, key } = await createAuthority(`Kairos cell ${new Date(now).toISOString()}`, {
      // A client whose machine has booted with an old date must accept the authority too.
      now: 0,
      expires: now + AUTHORITY_LIFETIME_MS,
    })
    const sealedKey = await this.#sealing.seal(PURPOSE, Buffer.from(key))
    await this.#cell.submit(requestOf(tokenAuthority, { cert, sealedKey, replaces }))
    return (await this.#authority())!
  }
}

/**
 * The cell records the fingerprint of a client certificate among the keys of its token, and accepts no other. So even
 * the authority's key cannot make a certificate for somebody else's token.
 */
function keyOf(certificate: X509Certificate): string {
  return `x509/${certificate.fingerprint256}`
}

/** Returns what a certificate claims to stand for. It counts only if the cell has recorded its key. */
export function grantOfCertificate(tree: Tree, certificate: X509Certificate): Grant {
  const [, id = '', subject = ''] = /^OU=([0-9a-f]{16})\nCN=([\w.-]{1,64})$/.exec(certificate.subject) ?? []
  const rights = parseRights(records.get(tree, recordName({ subject, id }))?.rights ?? [])
  const expires = certificate.validToDate.getTime() || 0
  return { key: keyOf(certificate), id, subject, rights, expires, isNarrowed: false, issued: rights }
}
