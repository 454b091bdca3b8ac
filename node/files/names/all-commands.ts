import { NAME_COMMANDS } from './commands.ts'
import { FOLLOW_COMMANDS } from '../pins/index.ts'
import { IPNS_COMMANDS, publications } from './ipns/commands.ts'
import { VERSION_COMMANDS } from './version-commands.ts'

export const COMMANDS = [...NAME_COMMANDS, ...VERSION_COMMANDS, ...FOLLOW_COMMANDS, ...IPNS_COMMANDS]

export const SEALED_MAPS = [publications]
