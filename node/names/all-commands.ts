import { NAME_COMMANDS } from './commands.ts'
import { FOLLOW_COMMANDS } from '../pins/follow-commands.ts'
import { IPNS_COMMANDS } from './ipns/commands.ts'

export const COMMANDS = [...NAME_COMMANDS, ...FOLLOW_COMMANDS, ...IPNS_COMMANDS]
