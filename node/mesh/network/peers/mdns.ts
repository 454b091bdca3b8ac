import type { mdns } from '@libp2p/mdns'

/** Uses the mesh's own service name, so that nodes of other meshes on the same network do not even dial. */
export async function mdnsDiscovery(meshId: string): Promise<ReturnType<typeof mdns>> {
  const library = await import('@libp2p/mdns')
  return library.mdns({ serviceTag: `_kairos-${meshId.slice(-16)}._udp.local` })
}
