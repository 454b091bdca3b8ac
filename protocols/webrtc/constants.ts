export const WEBRTC_PROTOCOL = '/kairos/webrtc/1.0.0'
export const STUN_PROTOCOL = '/kairos/stun/1.0.0'

export const MAX_DESCRIPTION_BYTES = 2048
export const MAX_CANDIDATES = 8
/** One message of the data channel. It holds a whole frame of Noise. */
export const MAX_MESSAGE_BYTES = 131_072
/** Both ends create the channel themselves, so neither has to accept one from the other. */
export const CHANNEL = { label: 'kairos', init: { negotiated: true, id: 0 } }
/** An end describes itself with the candidates that it has found after this time. */
export const GATHER_MS = 2_000
/** The time from an offer to an admitted connection. */
export const CONNECT_TIMEOUT_MS = 30_000
