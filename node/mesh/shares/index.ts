// What other features may import from this one.
export { audienceOf, audienceOfAll, shareOf, shares, sharesOfKind } from './commands.ts'
export { shareParam, shareRights } from './params.ts'
export { parseAudience, requireSharing, setShare } from './set-share.ts'
