import { expect } from 'chai'
import type { Argument, Command } from 'commander'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ts from 'typescript'
import { isCalled } from '../../../../node/base/cli/typed-words.ts'
import { orUndefined } from '../../../../protocols/shared/errors.ts'
import { ROOT } from '../../../helpers/kairos.ts'
import { memoryIo } from '../../../helpers/memory-io.ts'
import { createWholeProgram } from '../../../helpers/whole-program.ts'

/** Stands for a part of a command that is known only when the program runs. */
const VALUE = '…'
/** The one word in capitals that stands for flags, as in `signal add NAME SOURCE`. */
const FLAG = 'SOURCE'
const BUILDERS = ['kairos', 'elsewhere', 'command']
/** These files make the program's name, or write it into the scripts of a shell. */
const EXEMPT = /^(protocols\/shared\/advice|node\/base\/cli\/(completion|io|program))\.ts$/

interface Found {
  place: string
  line: string
}

function textOf(node: ts.Node): string {
  if (ts.isStringLiteralLike(node)) return node.text
  if (ts.isArrayLiteralExpression(node)) return node.elements.map(textOf).join(' ')
  if (!ts.isTemplateExpression(node)) return VALUE
  return node.head.text + node.templateSpans.map(({ literal }) => VALUE + literal.text).join('')
}

/** An example in the help is a whole command line, which other tests run. */
function isExample(node: ts.Node): boolean {
  const isList = (one: ts.Node): boolean =>
    (ts.isCallExpression(one) && one.expression.getText() === 'examples') ||
    (ts.isPropertyAssignment(one) && one.name.getText() === 'examples')
  return ts.findAncestor(node, isList) !== undefined
}

function readCommands(path: string, source: string) {
  const file = ts.createSourceFile(path, source, ts.ScriptTarget.Latest, true)
  const [built, spelt, unplaced]: Found[][] = [[], [], []]
  function visit(node: ts.Node): void {
    const add = (list: Found[], line: string) =>
      list.push({ place: `${path}:${file.getLineAndCharacterOfPosition(node.getStart()).line + 1}`, line })
    if (ts.isCallExpression(node) && ts.isIdentifier(node.expression) && BUILDERS.includes(node.expression.text)) {
      const line = node.arguments
        .slice(0, node.expression.text === 'kairos' ? 1 : 2)
        .map(textOf)
        .join(' ')
      add(built, line)
      const isInPlainText = ts.isTemplateSpan(node.parent) && !ts.isTaggedTemplateExpression(node.parent.parent.parent)
      if (isInPlainText && node.expression.text !== 'kairos') add(unplaced, line)
    } else if ((ts.isStringLiteralLike(node) || ts.isTemplateExpression(node)) && textOf(node).includes('kairos ')) {
      const commands = isExample(node) ? [] : textOf(node).matchAll(/(?<![\w./-])(`?)kairos ([a-z…][^`"]*)/g)
      // Without backticks, nothing says where the command ends.
      for (const [, quote, line] of commands)
        add(spelt, quote === '' ? line.split(/[\s,;.]/)[0].replace(VALUE, '') : line)
    }
    ts.forEachChild(node, visit)
  }
  visit(file)
  return { built, spelt, unplaced }
}

function isChoice({ argChoices, parseArg }: Argument, word: string): boolean {
  return argChoices === undefined || !/^[a-z]/.test(word) || orUndefined(() => parseArg(word, undefined)) !== undefined
}

/** @returns the first word that the command line would refuse. A sentence may leave out arguments and values. */
function findRefused(program: Command, line: string): string | undefined {
  const words = line
    .replaceAll(/'[^']*'|"[^"]*"/g, VALUE)
    .split(' ')
    .filter(Boolean)
  if (words[0] === 'help') return findRefused(program, words.slice(1).join(' '))
  const verbs = [program]
  let given = 0
  for (let at = 0; at < words.length; at++) {
    const [word, verb] = [words[at], verbs.at(-1)]
    const inner = given === 0 ? verb.commands.find((one) => isCalled(one, word)) : undefined
    // A group without a subcommand runs its default one, whose flags are then valid.
    const usual = verb.commands.filter((one) => one.name() === verb['_defaultCommandName'])
    if (inner !== undefined) verbs.push(inner)
    else if (word.includes(VALUE) && word[0] !== '-') {
      if (given === 0 && verb.commands.length > 0) return undefined
    } else if (/^-./.test(word) && word !== '--help') {
      const flag = word.replace(VALUE, '')
      const option = [...verbs, ...usual]
        .flatMap(({ options }) => options)
        .find(({ short, long }) => [short, long].includes(flag))
      if (option === undefined) return word
      if ((option.required || option.optional) && words[at + 1]?.[0] !== '-') at++
    } else if (word !== '--help' && word !== FLAG) {
      const places = [verb, ...usual].flatMap(({ registeredArguments }) => registeredArguments)
      const place = places[given++] ?? places.find(({ variadic }) => variadic)
      if (place === undefined || !isChoice(place, word)) return word
    }
  }
  return undefined
}

describe('the commands that sentences name', () => {
  let program: Command
  let found: ReturnType<typeof readCommands>[]
  const isCommand = ({ line }: Found): boolean =>
    line.startsWith(VALUE) || program.commands.some((verb) => isCalled(verb, line.split(' ')[0]))
  /** The page has no `--path`, and its sentences are the keys of its translations. */
  const isOfPage = ({ place }: Found): boolean => place.includes('/browser/')

  before(async () => {
    program = await createWholeProgram(memoryIo())
    found = globSync('{node,protocols,consensus}/**/*.ts', { cwd: ROOT })
      .map((path) => [path.replaceAll('\\', '/'), readFileSync(join(ROOT, path), 'utf8')])
      .filter(([path, source]) => !EXEMPT.test(path) && /shared\/advice\.ts'|kairos [a-z$]/.test(source))
      .map(([path, source]) => readCommands(path, source))
  })

  it('have only verbs, flags and arguments that the command line knows', () => {
    const all = found.flatMap(({ built, spelt }) => [...built, ...spelt.filter(isOfPage).filter(isCommand)])
    expect(all.length).to.be.above(1000)
    const refused = all.filter(({ line }) => findRefused(program, line) !== undefined)
    expect(refused.map(({ place, line }) => `${place}: kairos ${line}`)).to.deep.equal([])
  })

  it('are made by `kairos`, `elsewhere` or `command`, which say where they are typed', () => {
    expect(found.flatMap(({ spelt }) => spelt).filter((one) => isCommand(one) && !isOfPage(one))).to.deep.equal([])
    expect(found.flatMap(({ unplaced }) => unplaced)).to.deep.equal([])
  })

  it('would be found if they were wrong', () => {
    const source = "f(kairos('pin lst'), elsewhere('pin ls', ['--every']), `${command('peers', ['a'])} kairos doctor`)"
    const { built, spelt, unplaced } = readCommands('a.ts', source)
    expect(built.map(({ line }) => findRefused(program, line))).to.deep.equal(['lst', '--every', 'a'])
    expect([...spelt, ...unplaced].map(({ line }) => line)).to.deep.equal(['doctor', 'peers a'])
  })
})
