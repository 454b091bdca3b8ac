import { NAME_COMMANDS } from './commands.ts'
import { FOLLOW_COMMANDS } from '../pins/index.ts'
import { IPNS_COMMANDS } from './ipns/commands.ts'

export const COMMANDS = [...NAME_COMMANDS, ...FOLLOW_COMMANDS, ...IPNS_COMMANDS]
