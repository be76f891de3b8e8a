/** Generates the API reference of every entry point in package.json from the library's doc comments. */

import { join, relative } from 'node:path'
// biome-ignore lint/correctness/noUndeclaredDependencies: the site already needs the repository's own packages.
import { tsImport } from 'tsx/esm/api'
import { Application, Comment, CommentTag, Converter, ReflectionKind } from 'typedoc'
import { classGuides, readClassGuide } from './class-guides.js'

import { generated, root } from './repository.js'

const { listEntryPoints } = await tsImport('../../scripts/entry-points.ts', import.meta.url)

/** Maps the source file of each entry point to the name that applications import. */
const entryPoints = new Map(listEntryPoints(root).map(({ source, specifier }) => [source, specifier]))

/** Lets a doc comment link to any public name, such as `CoordError`, even if its file does not import that name. */
function resolveLinksAcrossEntryPoints(project) {
  const exported = (name) =>
    project.children
      .map((entryPoint) => entryPoint.getChildByName(name))
      .find((found) => found !== undefined && !found.kindOf(ReflectionKind.Reference))
  for (const { comment } of Object.values(project.reflections)) {
    if (comment === undefined) continue
    for (const part of [...comment.summary, ...comment.blockTags.flatMap(({ content }) => content)])
      if (part.tag === '@link') part.target ??= exported(part.text)
  }
}

/** Adds a link to its guide and an example to the comment of each main class. */
function addGuides(project) {
  const types = project.getReflectionsByKind(ReflectionKind.ClassOrInterface)
  for (const name of classGuides.keys()) {
    const type = types.find((candidate) => candidate.name === name)
    if (type === undefined) throw new Error(`class-guides.js lists ${name}, which the package does not export`)
    const { link, example } = readClassGuide(name)
    type.comment ??= new Comment()
    type.comment.summary.push({ kind: 'text', text: `\n\nGuide: ${link}` })
    if (type.comment.getTag('@example') === undefined)
      type.comment.blockTags.push(new CommentTag('@example', [{ kind: 'code', text: example }]))
  }
}

export async function writeApiReference() {
  const app = await Application.bootstrapWithPlugins({
    name: 'API reference',
    entryPoints: [...entryPoints.keys()].map((source) => join(root, source).replaceAll('\\', '/')),
    tsconfig: join(import.meta.dirname, 'tsconfig.json'),
    plugin: ['typedoc-plugin-markdown'],
    out: join(generated, 'api'),
    entryFileName: 'index',
    readme: 'none',
    // `npm run check` type-checks the library, with a newer compiler than TypeDoc supports.
    skipErrorChecking: true,
    excludeInternal: true,
    excludeProtected: true,
    excludeExternals: true,
    disableSources: true,
    hidePageHeader: true,
    useCodeBlocks: true,
    parametersFormat: 'table',
    sanitizeComments: true,
    // Helper types, such as the base of a union, are deliberately not exported and appear without a link.
    validation: { notExported: false, invalidLink: true },
  })
  app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
    const file = context.getSymbolFromReflection(reflection)?.declarations?.[0]?.fileName
    if (file !== undefined) reflection.name = entryPoints.get(relative(root, file).replaceAll('\\', '/'))
  })
  const project = await app.convert()
  if (project === undefined) throw new Error('TypeDoc could not read the library')
  resolveLinksAcrossEntryPoints(project)
  addGuides(project)
  app.validate(project)
  await app.generateOutputs(project)
  if (app.logger.hasErrors() || app.logger.hasWarnings()) throw new Error('TypeDoc reported problems; see above')
}
