/** Module loader hooks that make the constants of table.ts assignable, and pass a setter for each to register.ts. */
let namesByFile = {}

export function initialize(data) {
  namesByFile = data
}

/** `source` is TypeScript or minified JavaScript, depending on whether tsx has already compiled it. */
export function withSetters(source, path, names = namesByFile) {
  const file = /\/((?:lib|adapters)\/[\w/.-]+\.ts)$/.exec(path.replaceAll('\\', '/'))?.[1]
  if (names[file] === undefined || !source) return source
  let text = Buffer.from(source).toString()
  for (const name of names[file]) {
    const setter = `globalThis[Symbol.for('thresholds')]?.connect('${file}', '${name}', ${name}, (value) => { ${name} = value })`
    const assignable = text.replace(new RegExp(`\\bconst(?= ${name}(?:: \\w+)? ?=)`), 'let  ')
    // tsx wraps a CommonJS module in a function. Inserting at its end keeps the source map valid.
    if (assignable !== text) text = assignable.replace(/(?=\n\}\)\(\)\s*(?:\/\/# .*)?\s*$)|$/, `\n;${setter}`)
  }
  return text
}

export async function load(url, context, nextLoad) {
  const loaded = await nextLoad(url, context)
  return { ...loaded, source: withSetters(loaded.source, url) }
}
