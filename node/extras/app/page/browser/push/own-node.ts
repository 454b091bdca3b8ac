import type { PushRequest } from '../../../../ops/channels/index.ts'
import type { setUpPush } from '../../../../ops/channels/routes.ts'
import { post } from '../api.ts'
import { renew } from './subscription.ts'

/** Asks the node that has served the page. */
export const askPush = (request: PushRequest) => post<typeof setUpPush>('/api/v1/channels/push', request)

export const renewHere = (): Promise<void> => renew(askPush)
