/** Shows a host that a node has a folder's recovery key. A proof names both nodes, so nobody else can use it. */
import { timingSafeEqual } from 'node:crypto'
import { publicKeyFromRaw } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { identityOfNode, recipientOf, signingKeyOf } from './access.ts'
import { sharedSecret, type Identity } from '../../../../base/age/age-keys.ts'
import { derive } from '../../../../base/age/age.ts'
import { peerIdOfKey } from './further-keys.ts'

/** A first key is known to hosts by its signing key, and a further key by its peer id. The node cannot tell which it has. */
export interface KeyProof {
  key: Uint8Array
  signature: Uint8Array
  further: string
  tag: Uint8Array
}

interface Nodes {
  asker: string
  host: string
}

const textOf = ({ asker, host }: Nodes): string => `kairos/folder-key-proof/1 ${asker} ${host}`
const tagOf = ({ key }: Identity, other: string, nodes: Nodes): Buffer =>
  derive(sharedSecret(key, recipientOf(other)), new Uint8Array(), textOf(nodes))

export async function proveKey(key: Identity, nodes: Nodes): Promise<KeyProof> {
  const signer = await signingKeyOf(key)
  const signature = await signer.sign(Buffer.from(textOf(nodes)))
  return { key: signer.publicKey.raw, signature, further: peerIdOfKey(key), tag: tagOf(key, nodes.host, nodes) }
}

/** Returns those of the signing key, in hexadecimal, and the peer id that the proof shows. */
export async function provenKeys(proof: KeyProof, nodes: Nodes, hostKey: Ed25519PrivateKey): Promise<string[]> {
  const { key, signature, further, tag } = proof
  const isSigned = await publicKeyFromRaw(key).verify(Buffer.from(textOf(nodes)), signature)
  const isTagged = timingSafeEqual(tag, tagOf(identityOfNode(hostKey), further, nodes))
  return [...(isSigned ? [key.toHex()] : []), ...(isTagged ? [further] : [])]
}
