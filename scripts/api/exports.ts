/** Finds the public exports of a package in its TypeScript sources. */

import { join } from 'node:path'
import ts from 'typescript-5.9'
import { listEntryPoints } from '../entry-points.ts'

export interface PublicExport {
  /** The key in the `exports` field of package.json. */
  readonly entryPoint: string
  /** A class that is exported as a value has two exports, one of each kind. */
  readonly kind: 'type' | 'value'
  readonly name: string
  /** The declared symbol, with re-exports resolved. */
  readonly symbol: ts.Symbol
  readonly deprecated: boolean
}

export interface PublicApi {
  readonly program: ts.Program
  readonly entryPoints: readonly string[]
  readonly exports: readonly PublicExport[]
}

/** Searches all leading comments, as the compiler's `stripInternal` does. */
export function hasTag(declaration: ts.Node, tag: '@internal' | '@deprecated'): boolean {
  const { text } = declaration.getSourceFile()
  const hasStatement = ts.isVariableDeclaration(declaration) || ts.isExportSpecifier(declaration)
  return (hasStatement ? [declaration, declaration.parent.parent] : [declaration]).some((node) =>
    ts.getLeadingCommentRanges(text, node.pos)?.some(({ pos, end }) => text.slice(pos, end).includes(tag)),
  )
}

function createProgram(root: string, files: readonly string[]): ts.Program {
  const { config, error } = ts.readConfigFile(join(root, 'tsconfig.json'), (file) => ts.sys.readFile(file))
  if (error) throw new Error(ts.flattenDiagnosticMessageText(error.messageText, '\n'))
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, root, join(root, 'tsconfig.json'))
  return ts.createProgram(files, options)
}

/** An exported symbol, followed by each symbol that it re-exports. */
function aliasChain(checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol[] {
  const next = symbol.flags & ts.SymbolFlags.Alias ? checker.getImmediateAliasedSymbol(symbol) : undefined
  return next ? [symbol, ...aliasChain(checker, next)] : [symbol]
}

function exportsOf(program: ts.Program, entryPoint: string, file: string): PublicExport[] {
  const checker = program.getTypeChecker()
  const source = program.getSourceFile(file)
  const module = source && checker.getSymbolAtLocation(source)
  if (!module) throw new Error(`entry point ${entryPoint} has no source module at ${file}`)
  return checker.getExportsOfModule(module).flatMap((exported) => {
    const { name } = exported
    const chain = aliasChain(checker, exported)
    const symbol = chain.at(-1) as ts.Symbol
    if (symbol.flags & ts.SymbolFlags.Alias) throw new Error(`export ${name} of ${entryPoint} cannot be resolved`)
    const isTagged = (tag: '@internal' | '@deprecated'): boolean =>
      chain.some(({ declarations }) => declarations?.every((declaration) => hasTag(declaration, tag)))
    if (isTagged('@internal')) return []
    const kinds: PublicExport['kind'][] = []
    if (symbol.flags & ts.SymbolFlags.Type) kinds.push('type')
    // The module object has no property for a class that is exported with `export type`.
    if (checker.getPropertyOfType(checker.getTypeOfSymbol(module), name)) kinds.push('value')
    return kinds.map((kind) => ({ entryPoint, kind, name, symbol, deprecated: isTagged('@deprecated') }))
  })
}

/** Loads the package in the directory `root`. */
export function loadPublicApi(root: string): PublicApi {
  const sources = listEntryPoints(root).map(({ subpath, source }) => ({
    entryPoint: subpath,
    file: join(root, source),
  }))
  const program = createProgram(
    root,
    sources.map(({ file }) => file),
  )
  return {
    program,
    entryPoints: [...sources.map(({ entryPoint }) => entryPoint), './package.json'],
    exports: sources.flatMap(({ entryPoint, file }) => exportsOf(program, entryPoint, file)),
  }
}
