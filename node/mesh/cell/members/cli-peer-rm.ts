import type { Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { removePeer } from '../routes.ts'
import { removalText } from '../text.ts'

export const register: Register = (peers, io) => {
  routeVerb(peers, io, removePeer, {
    description: 'permanently revoke the certificate of a node (peer id or name), so that it can no longer connect',
    examples: ['kairos peer rm 12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2 --reason "disk stolen"'],
    text: removalText,
  })
}
