export { agentsCodecs, AGENTS_PROTOCOL, CallSender, serveCalls } from './exchange.ts'
