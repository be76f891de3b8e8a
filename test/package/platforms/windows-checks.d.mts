export declare const checks: Readonly<Record<string, () => Promise<void>>>
export declare const essentialChecks: readonly string[]
