import type { Helia as HeliaType } from 'helia'

/**
 * Only the class is loaded, from beside the package's entry: the entry imports HTTP gateways, delegated routing and WebRTC
 * with it (60 MB of memory, and packages that are not installed).
 */
const file = new URL('./helia.js', import.meta.resolve('helia'))
export const { Helia } = (await import(file.href)) as { Helia: new (init: object) => HeliaType }
