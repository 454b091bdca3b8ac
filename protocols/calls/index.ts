export { sendCall } from './client.ts'
export { BULK_CALLS_PROTOCOL, CALLS_PROTOCOL } from './constants.ts'
export { receiveCall, type Accepted } from './server.ts'
export { callCodecs, type Head } from './wire.ts'
