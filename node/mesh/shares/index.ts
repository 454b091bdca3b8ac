// What other features may import from this one.
export { askAudiences, checkShare, recordShare } from './any-role.ts'
export {
  audienceOf,
  audienceOfAll,
  MAX_CELLS,
  MAX_SHARES,
  shareOf,
  shares,
  shareSet,
  sharesOfKind,
  type Share,
} from './commands.ts'
export { sharing } from './feature.ts'
export { received } from './received.ts'
export { receivedText } from './received-text.ts'
export { shareParam, shareRights } from './params.ts'
export { parseAudience, setShare } from './set-share.ts'
export { confirmCells, confirmOpenings } from './restored.ts'
