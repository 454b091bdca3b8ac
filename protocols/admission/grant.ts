import type { Genesis, Member } from './types.ts'

/** What a certificate or ticket gives. */
export type Grant = Pick<Member, 'cell' | 'role' | 'rights' | 'allow'>

/** Copies the limit, if there is one. The formats have no value for `undefined`. */
export function optionalLimit({ allow }: { allow?: string[] | undefined }): Pick<Member, 'allow'> {
  return allow === undefined ? {} : { allow }
}

/**
 * The one rule of issuing (docs/operate/joining.md, "Rights"): only full nodes issue; `issue` is for one's
 * own cell, `found` for a cell that is not in genesis; nobody gives a right it lacks; only full
 * nodes have rights, and the first node of a new cell is one. Only light nodes can be limited.
 *
 * @returns what the grant breaks, or undefined
 */
export function brokenBy(
  genesis: Genesis,
  issuer: Grant,
  grant: Grant,
): 'E_CERT_RIGHTS' | 'E_CERT_CROSSES_CELLS' | undefined {
  if (issuer.role !== 'full') return 'E_CERT_RIGHTS'
  if (grant.cell === issuer.cell) {
    if (!issuer.rights.includes('issue')) return 'E_CERT_RIGHTS'
  } else {
    if (!issuer.rights.includes('found')) return 'E_CERT_CROSSES_CELLS'
    if (genesis.operators.some(({ cell }) => cell === grant.cell)) return 'E_CERT_CROSSES_CELLS'
    if (grant.role !== 'full') return 'E_CERT_RIGHTS'
  }
  if (grant.role !== 'full' && grant.rights.length > 0) return 'E_CERT_RIGHTS'
  if (grant.role !== 'light' && grant.allow !== undefined) return 'E_CERT_RIGHTS'
  return grant.rights.every((right) => issuer.rights.includes(right)) ? undefined : 'E_CERT_RIGHTS'
}

/** The rights of a node to which its cell has granted `issue`, whatever its own certificate says. */
export function granteeIn(cell: string): Grant {
  return { cell, role: 'full', rights: ['issue'] }
}
