export { agentsCodecs, AGENTS_PROTOCOL, CallSender, serveAgents } from './exchange.ts'
