// Lists what one of the oldest supported browsers lacks, from `data.json` of MDN's package @mdn/browser-compat-data (CC0):
// node test/tools/newer-features.ts DATA.json > test/fixtures/newer-features.txt
// The lines after the first have the forms `Global`, `Owner.static`, `Owner#member`, `css:property`, `css:function(` and `css::selector`.
import { readFileSync } from 'node:fs'
import { BROWSERS, TARGET } from '../../bootstrap/build/browsers.js'

const { api, javascript, css } = JSON.parse(readFileSync(process.argv[2], 'utf8'))
const since = (feature, browser) =>
  Math.min(
    ...[feature.__compat?.support[browser === 'ios' ? 'safari_ios' : browser] ?? []]
      .flat()
      .filter((one) => !one.flags && !one.prefix && !one.alternative_name && !one.version_removed)
      .map((one) => Number.parseFloat(String(one.version_added).replace('≤', '')) || Infinity),
  )
const isOld = (feature) => Object.entries(BROWSERS).every(([name, version]) => since(feature, name) <= Number(version))
/** What only one maker's browser has is used only after a look whether it is there. */
const isCommon = (feature) => ['safari', 'chrome', 'firefox'].filter((one) => since(feature, one) < Infinity).length > 1

const features = []
for (const [owner, members] of Object.entries({ ...api, ...javascript.builtins })) {
  features.push([owner, members])
  for (const [name, feature] of Object.entries(members)) {
    const isStatic = name.endsWith('_static') || (owner in javascript.builtins && name in Object(globalThis[owner]))
    const member = name.replace(/_static$/, '')
    if (/^[a-z][a-zA-Z\d]*$/.test(member)) features.push([`${owner}${isStatic ? '.' : '#'}${member}`, feature])
  }
}
for (const [name, one] of Object.entries(css.properties)) features.push([`css:${name}`, one])
for (const [name, one] of Object.entries({ ...css.types, ...css.types.color })) features.push([`css:${name}(`, one])
for (const [name, one] of Object.entries(css.selectors)) features.push([`css::${name}`, one])

// A name alone does not show its owner, so a member that an old interface has too cannot be looked for.
const ambiguous = new Set(features.filter(([, one]) => isOld(one)).map(([name]) => name.split('#')[1]))
const newer = features.filter(([, one]) => !isOld(one) && isCommon(one)).map(([name]) => name)
const names = newer.filter((name) => !name.includes('#') || !ambiguous.has(name.split('#')[1]))
process.stdout.write(`${[TARGET.join(' '), ...names].join('\n')}\n`)
