export function initialize(namesByFile: Record<string, string[]>): void
export function withSetters(source: string, path: string, names?: Record<string, string[]>): string
