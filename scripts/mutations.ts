/**
 * The single-point mutations of a source file: an off-by-one comparison, an inverted condition, or
 * a removed call or assignment.
 */
import { parseSync } from 'oxc-parser';

export interface Mutation {
  /** From 1. */
  readonly line: number;
  readonly start: number;
  readonly end: number;
  /** The replacement text. */
  readonly by: string;
}

interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [key: string]: unknown;
}

const OPERATORS: Readonly<Record<string, string>> = {
  '<': '<=',
  '<=': '<',
  '>': '>=',
  '>=': '>',
  '===': '!==',
  '!==': '===',
  '+': '-',
  '-': '+',
  '*': '/',
  '/': '*',
  '&&': '||',
  '||': '&&',
};
const METHODS: Readonly<Record<string, string>> = {
  some: 'every',
  every: 'some',
  min: 'max',
  max: 'min',
};
/** Assertions and logging, whose removal does not change behaviour. */
const SILENT = /^(invariant|this\.#?\w*log\w*|log)\b/;

const isNode = (value: unknown): value is Node =>
  value instanceof Object && 'type' in value && typeof value.type === 'string';

function nodeAt(node: Node, key: string): Node | undefined {
  const value = node[key];
  return isNode(value) ? value : undefined;
}

/** All mutations, in source order. */
export function mutationsOf(text: string): readonly Mutation[] {
  const found: Mutation[] = [];
  const add = (start: number, end: number, by: string) => {
    found.push({ line: text.slice(0, start).split('\n').length, start, end, by });
  };

  function mutate(node: Node): void {
    const { type, start, end } = node;
    if (type === 'BinaryExpression' || type === 'LogicalExpression') {
      const [left, right] = [nodeAt(node, 'left'), nodeAt(node, 'right')];
      const operator = String(node['operator']);
      if (left === undefined || right === undefined || !Object.hasOwn(OPERATORS, operator)) return;
      const at = text.indexOf(operator, left.end);
      if (at < right.start) add(at, at + operator.length, OPERATORS[operator]);
    } else if (type === 'IfStatement' || type === 'ConditionalExpression') {
      const test = nodeAt(node, 'test');
      if (test === undefined) return;
      add(test.start, test.end, 'true');
      add(test.start, test.end, 'false');
    } else if (type === 'ExpressionStatement') {
      const isDirective = typeof node['directive'] === 'string';
      if (!isDirective && !SILENT.test(text.slice(start, end))) add(start, end, ';');
    } else if (type === 'Literal' && typeof node['value'] === 'boolean') {
      add(start, end, String(!node['value']));
    } else if (type === 'MemberExpression') {
      const property = nodeAt(node, 'property');
      const name = String(property?.['name']);
      if (property !== undefined && Object.hasOwn(METHODS, name)) {
        add(property.start, property.end, METHODS[name]);
      }
    }
  }

  function walk(value: unknown): void {
    if (Array.isArray(value)) for (const each of value) walk(each);
    if (!isNode(value) || value.type.startsWith('TS')) return;
    mutate(value);
    for (const child of Object.values(value)) walk(child);
  }
  walk(parseSync('source.ts', text).program);
  return found.toSorted((a, b) => a.start - b.start);
}

/** Only the mutations that skip code: the body of an `if`, or a call. */
export const removalsOf = (text: string): readonly Mutation[] =>
  mutationsOf(text).filter(
    ({ start, by }) => by === ';' || (by === 'false' && /if \(\s*$/.test(text.slice(0, start))),
  );

export function apply(text: string, { start, end, by }: Mutation): string {
  return text.slice(0, start) + by + text.slice(end);
}
