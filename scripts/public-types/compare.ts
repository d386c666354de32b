/**
 * Finds the changes of public types that can break a program: a removed export, member, overload or
 * alternative of a union; an input that is newly required; and a result that may newly be absent, or of
 * another kind. New literals and objects in a result's union are allowed, as for a new error code.
 */
import type { ObjectShape, PublicTypes, Shape, Signature } from './shapes.ts';

/** Whether programs read a value or supply it. `either` is for a type that is only exported. */
type Use = 'read' | 'supplied' | 'either';
const OPPOSITE = { read: 'supplied', supplied: 'read', either: 'either' } as const;

export function breaksBetween(before: PublicTypes, now: PublicTypes): string[] {
  const comparison = new Comparison(before, now);
  const breaksOf = (kind: 'values' | 'types', use: Use) =>
    Object.entries(before[kind]).flatMap(([name, shape]) =>
      name in now[kind]
        ? comparison.shapes(shape, now[kind][name], use, name)
        : [`${name} is no longer exported`],
    );
  return [...new Set([...breaksOf('values', 'read'), ...breaksOf('types', 'either')])];
}

class Comparison {
  readonly #before: PublicTypes;
  readonly #now: PublicTypes;
  /** A pair that is still being compared has no breaks, which ends the recursion. */
  readonly #compared = new Map<string, string[]>();

  constructor(before: PublicTypes, now: PublicTypes) {
    this.#before = before;
    this.#now = now;
  }

  shapes(before: Shape, now: Shape, use: Use, place: string): string[] {
    const [olds, news] = [alternativesOf(before), alternativesOf(now)];
    if (use !== 'read' && news.includes('unknown')) return [];
    if (news.includes('any') || (use === 'read' && olds.includes('unknown'))) return [];
    const lost = olds.flatMap((old) => {
      if (news.includes(old) && !isObject(old)) return [];
      if (typeof old === 'string' && news.includes(keywordOf(old))) return [];
      if (use === 'read' && (old === 'undefined' || old === 'void')) return [];
      const tries = news.flatMap((it) => this.#alike(old, it, use, place) ?? []);
      return fewest(tries.map(({ breaks }) => breaks)) ?? [`${place} has lost ${nameOf(old)}`];
    });
    const isWider = (it: Shape) =>
      typeof it === 'string' && /^[a-z]+$/.test(it) && it !== 'never' && !olds.includes(it);
    const gained = use === 'read' && !olds.includes('void') ? news.filter(isWider) : [];
    return [...lost, ...gained.map((it) => `${place} can now be ${nameOf(it)}`)];
  }

  /** Undefined if they are of different kinds. */
  #alike(before: Shape, now: Shape, use: Use, place: string): { breaks: string[] } | undefined {
    if (isObject(before) && isObject(now)) return { breaks: this.#objects(before, now, use) };
    if (typeof before === 'string' || typeof now === 'string') return undefined;
    if (!('of' in before && 'of' in now)) return undefined;
    const isOwn = isObject(before.of) && isObject(now.of);
    const isLoosened = use !== 'read' && now.of === `Readonly${before.of}`;
    const isSame = isOwn || isLoosened || before.of === now.of;
    if (!isSame || now.args.length < before.args.length) return undefined;
    const breaks = before.args.flatMap((it, at) => this.shapes(it, now.args[at], use, place));
    return { breaks: isOwn ? [...breaks, ...this.#objects(before.of, now.of, use)] : breaks };
  }

  #objects(beforeName: string, nowName: string, use: Use): string[] {
    const pair = `${beforeName} ${nowName} ${use}`;
    const known = this.#compared.get(pair);
    if (known !== undefined) return known;
    this.#compared.set(pair, []);
    const place = beforeName.slice(1);
    const [before, now] = [this.#before.objects[place], this.#now.objects[nowName.slice(1)]];
    const overloads = (['calls', 'constructs'] as const).flatMap((kind) =>
      (before[kind] ?? []).flatMap(
        (old) =>
          fewest((now[kind] ?? []).map((it) => this.#signatures(old, it, use, place))) ?? [
            `${place} can no longer be called`,
          ],
      ),
    );
    const breaks = [...new Set([...this.#members(before, now, use, place), ...overloads])];
    this.#compared.set(pair, breaks);
    return breaks;
  }

  #members(before: ObjectShape, now: ObjectShape, use: Use, place: string): string[] {
    const changed = Object.entries(before.members).flatMap(([key, shape]) => {
      const name = key.replace(/\?$/, '');
      const found = [name, `${name}?`].find((it) => Object.hasOwn(now.members, it));
      if (found === undefined) return [`${place}.${name} is removed`];
      return this.shapes(shape, now.members[found], use, `${place}.${name}`);
    });
    const required = Object.keys(now.members).filter(
      (key) =>
        use === 'supplied' &&
        before.isClass !== true &&
        !key.endsWith('?') &&
        !Object.hasOwn(before.members, key),
    );
    return [...changed, ...required.map((name) => `${place}.${name} is now required`)];
  }

  #signatures(before: Signature, now: Signature, use: Use, place: string): string[] {
    const parameters = before.parameters.flatMap((shape, at) => {
      const parameter = `${place}, parameter ${at + 1},`;
      return at < now.parameters.length
        ? this.shapes(shape, now.parameters[at], OPPOSITE[use], parameter)
        : [`${parameter} is removed`];
    });
    const needsMore = use === 'read' && now.required > before.required;
    return [
      ...parameters,
      ...(needsMore ? [`${place} needs more arguments`] : []),
      ...this.shapes(before.returns, now.returns, use, `the result of ${place}`),
    ];
  }
}

const alternativesOf = (shape: Shape): readonly Shape[] =>
  typeof shape === 'object' && 'union' in shape ? shape.union : [shape];

const isObject = (shape: Shape): shape is `@${string}` =>
  typeof shape === 'string' && shape.startsWith('@');

/** The type that includes a literal. */
const keywordOf = (text: string): string =>
  /^["`]/.test(text) ? 'string' : /^-?\d/.test(text) ? 'number' : '';

const nameOf = (shape: Shape): string =>
  typeof shape === 'string' ? shape : 'of' in shape ? shape.of : 'a union';

const fewest = (lists: readonly string[][]): string[] | undefined =>
  lists.toSorted((one, other) => one.length - other.length).at(0);
