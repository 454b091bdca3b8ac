// What the light node of a browser shares with this feature.
export { ChannelConnection, LOW_WATER_BYTES } from './channel-connection.ts'
export { findStun } from './find-stun.ts'
