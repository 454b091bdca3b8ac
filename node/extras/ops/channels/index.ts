// What other features may import from this one.
export { channels } from './feature.ts'
export { SharedMap } from './shared-map.ts'
export { ALL_BROWSERS } from './types.ts'
export type { Channels, LabelledAlert, Message } from './types.ts'
export { setUpMemberPush } from './peer-routes.ts'
export type { PushAnswer, PushRequest, Subscription } from './push/schemas.ts'
