/** Replaces the message of the YAML parser's stack overflow, which names no cause. */
export const yamlErrorText = (message: string): string =>
  message.includes('Maximum call stack size exceeded')
    ? 'lists and mappings are nested too deeply: use at most 100 levels'
    : message;
