import type { mdns } from '@libp2p/mdns'

/** Uses the mesh's own service name, so that nodes of other meshes on the same network do not even dial. */
export async function mdnsDiscovery(meshId: string): Promise<ReturnType<typeof mdns>> {
  const { mdnsOnEveryLink } = await import('../patches/multicast.ts')
  return mdnsOnEveryLink(`_kairos-${meshId.slice(-16)}._udp.local`)
}
