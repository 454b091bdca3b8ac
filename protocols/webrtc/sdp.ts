import type { Description } from './codec.ts'
import { MAX_CANDIDATES, MAX_MESSAGE_BYTES } from './constants.ts'

const CANDIDATE = /^a=candidate:\S+ 1 udp \d+ ([0-9a-f.:]+) (\d+) typ (host|srflx)/gim
/** ICE's priority for a host candidate. */
const HIGHEST_PRIORITY = 2_130_706_431

/** Reads the SDP of this end. Names, such as those with which a browser hides its LAN address, are left out. */
export function descriptionOf(sdp: string): Description {
  const field = (name: string): string => new RegExp(`^a=${name}(\\S+)`, 'im').exec(sdp)?.[1] ?? ''
  // A machine with many interfaces must not crowd out the addresses that STUN has found.
  // oxlint-disable-next-line kairos/no-english-match -- this is SDP
  const found = [...sdp.matchAll(CANDIDATE)].sort((a, b) => Number(b[3] === 'srflx') - Number(a[3] === 'srflx'))
  return {
    ufrag: field('ice-ufrag:'),
    password: field('ice-pwd:'),
    fingerprint: field('fingerprint:sha-256 ').toUpperCase(),
    candidates: found
      .slice(0, MAX_CANDIDATES)
      .map(([, host, port]) => ({ host: host!.toLowerCase(), port: Number(port) })),
  }
}

/** Writes the SDP of the other end, so that no WebRTC library ever parses a peer's own text. */
export function sdpOf({ ufrag, password, fingerprint, candidates }: Description, type: 'offer' | 'answer'): string {
  return [
    'v=0',
    'o=- 0 0 IN IP4 0.0.0.0',
    's=-',
    't=0 0',
    'a=group:BUNDLE 0',
    'm=application 9 UDP/DTLS/SCTP webrtc-datachannel',
    'c=IN IP4 0.0.0.0',
    'a=mid:0',
    `a=ice-ufrag:${ufrag}`,
    `a=ice-pwd:${password}`,
    `a=fingerprint:sha-256 ${fingerprint}`,
    `a=setup:${type === 'offer' ? 'actpass' : 'active'}`,
    'a=sctp-port:5000',
    `a=max-message-size:${MAX_MESSAGE_BYTES}`,
    // Later candidates rank higher, so that two ends in one LAN do not talk through their router.
    ...candidates.map(
      ({ host, port }, index) =>
        `a=candidate:${index} 1 udp ${HIGHEST_PRIORITY - 256 * (MAX_CANDIDATES - index)} ${host} ${port} typ host`,
    ),
    '',
  ].join('\r\n')
}
