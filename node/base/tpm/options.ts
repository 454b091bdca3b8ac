import { InvalidArgumentError, Option } from 'commander'
import { DEFAULT_TPM, pcrList, tpmName } from './names.ts'

export function tpmOption(description: string): Option {
  return new Option('--tpm [name]', description).preset(DEFAULT_TPM).argParser((text) => {
    const name = text.startsWith('/dev/') ? `device:${text}` : text
    if (tpmName.safeParse(name).success) return name
    throw new InvalidArgumentError(`Give a name such as ${DEFAULT_TPM}, tabrmd or swtpm:path=/SOCKET.`)
  })
}

export function pcrsOption(description: string): Option {
  return new Option('--pcrs <list>', description).argParser((text) => {
    const pcrs = [...new Set(text.split(',').map(Number))].toSorted((a, b) => a - b)
    if (/^\d+(,\d+)*$/.test(text) && pcrList.safeParse(pcrs).success) return pcrs
    throw new InvalidArgumentError('Give numbers from 0 to 23, such as 0,7.')
  })
}
