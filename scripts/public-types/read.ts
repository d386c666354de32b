/** Asks the compiler for all types that a program can reach from the package's exports. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  API,
  SignatureKind,
  SymbolFlags,
  TypeFlags,
  type Checker,
  type Symbol as Declared,
  type Type,
} from 'typescript/unstable/sync';
import { z } from 'zod';
import { invariant } from '../../src/base/runtime/index.ts';
import type { ObjectShape, PublicTypes, Shape, Signature } from './shapes.ts';

const manifestSchema = z.object({
  exports: z.record(z.string(), z.union([z.string(), z.object({ types: z.string() })])),
});

/** These take objects that no program can obtain. */
const INTERNAL_CONSTRUCTORS = new Set(['typeof CacheClient', 'typeof ServiceFailure']);

/** @param root a checkout */
export function readPublicTypes(root: string): PublicTypes {
  const { exports } = manifestSchema.parse(
    JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')),
  );
  const api = new API({ cwd: root });
  try {
    const snapshot = api.updateSnapshot({ openProjects: [join(root, 'tsconfig.build.json')] });
    const [{ checker, program }] = snapshot.getProjects();
    const reader = new TypeReader(checker);
    for (const [subpath, entry] of Object.entries(exports)) {
      if (typeof entry === 'string') continue;
      const path = join(root, entry.types.replace(/^\.\/dist(.*)\.d\.ts$/, 'src$1.ts'));
      const file = program.getSourceFile(path);
      const module = file && checker.getSymbolAtLocation(file);
      invariant(module !== undefined, `${path} is not a module`);
      reader.addModule(`cachectl${subpath.slice(1)}`, module);
    }
    return reader.found;
  } finally {
    api.close();
  }
}

class TypeReader {
  readonly found: PublicTypes = { values: {}, types: {}, objects: {} };
  readonly #checker: Checker;
  readonly #names = new Map<number, string>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  addModule(entry: string, module: Declared): void {
    const checker = this.#checker;
    for (const exported of checker.getExportsOfModule(module)) {
      const isAlias = (exported.flags & SymbolFlags.Alias) !== 0;
      const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
      if ((symbol.flags & SymbolFlags.Type) === 0) continue;
      const type = checker.getDeclaredTypeOfSymbol(symbol);
      this.found.types[`${entry} ${exported.name}`] = this.#shapeOf(type, exported.name);
    }
    const namespace = checker.getTypeOfSymbol(module);
    for (const value of namespace === undefined ? [] : checker.getPropertiesOfType(namespace)) {
      const type = checker.getTypeOfSymbol(value);
      this.found.values[`${entry} ${value.name}`] = this.#shapeOf(type, `typeof ${value.name}`);
    }
  }

  /**
   * @param place names the type if it has no name of its own
   * @param within the unions and lists that contain it, as those of a JSON value contain themselves
   */
  #shapeOf(type: Type | undefined, place: string, within: readonly number[] = []): Shape {
    invariant(type !== undefined, `${place} has no type`);
    if (within.includes(type.id)) return 'recursive';
    const shapesOf = (types: readonly Type[]) =>
      types.map((each) => this.#shapeOf(each, place, [...within, type.id]));
    if (type.isUnionType()) return { union: shapesOf(type.getTypes()) };
    if (type.isTypeParameter()) return 'generic';
    const isMerged = type.isIntersectionType() && type.getTypes().every((it) => it.isObjectType());
    if (isMerged) return this.#object(type, place);
    if (type.isIntersectionType()) return { of: '&', args: shapesOf(type.getTypes()) };
    if (!type.isObjectType()) {
      const isPlain = type.isLiteralType() || type.isIntrinsicType();
      const isText = isPlain || (type.flags & TypeFlags.TemplateLiteral) !== 0;
      return isText ? this.#checker.typeToString(type) : (type.getAliasSymbol()?.name ?? 'generic');
    }
    const symbol = type.getSymbol();
    const isNamed = ((symbol?.flags ?? 0) & (SymbolFlags.Class | SymbolFlags.Interface)) !== 0;
    const args = type.isTypeReference() ? this.#checker.getTypeArguments(type) : [];
    if (this.#checker.isTupleType(type)) return { of: 'tuple', args: shapesOf(args) };
    if (isNamed && symbol !== undefined && isForeign(symbol)) {
      // The arguments of a schema repeat its whole definition.
      const isOpaque = /node_modules.(?:zod|fastify)/.test(symbol.declarations[0].path);
      return { of: symbol.name, args: isOpaque ? [] : shapesOf(args) };
    }
    if (type.isTypeReference() && type.getTarget().id !== type.id) {
      return { of: this.#object(type.getTarget(), place), args: shapesOf(args) };
    }
    return this.#object(type, place);
  }

  #object(type: Type, place: string): string {
    const known = this.#names.get(type.id);
    if (known !== undefined) return known;
    const alias = type.getAliasSymbol();
    const own = type.isClassOrInterface() ? type.getSymbol() : alias;
    const wanted = own === undefined || isForeign(own) ? place : own.name;
    let name = wanted;
    for (let count = 2; name in this.found.objects; count++) name = `${wanted}~${count}`;
    const object: ObjectShape = { members: {} };
    if ((own?.flags ?? 0) & SymbolFlags.Class) object.isClass = true;
    this.found.objects[name] = object;
    this.#names.set(type.id, `@${name}`);
    for (const member of this.#checker.getPropertiesOfType(type)) {
      if (/^(?:__)?#|^prototype$/.test(member.name) || isForeign(member)) continue;
      const key = member.name.replace(/^__@(\w+)@\d+$/, '[Symbol.$1]');
      const mark = member.flags & SymbolFlags.Optional ? '?' : '';
      const memberType = this.#checker.getTypeOfSymbol(member);
      object.members[key + mark] = this.#shapeOf(memberType, `${name}.${key}`);
    }
    for (const { keyType, valueType } of this.#checker.getIndexInfosOfType(type)) {
      const key = `[${this.#checker.typeToString(keyType)}]?`;
      object.members[key] = this.#shapeOf(valueType, `${name}[]`);
    }
    const calls = this.#signaturesOf(type, SignatureKind.Call, name);
    const constructs = INTERNAL_CONSTRUCTORS.has(name)
      ? []
      : this.#signaturesOf(type, SignatureKind.Construct, name);
    if (calls.length > 0) object.calls = calls;
    if (constructs.length > 0) object.constructs = constructs;
    return `@${name}`;
  }

  #signaturesOf(type: Type, kind: SignatureKind, place: string): Signature[] {
    return this.#checker.getSignaturesOfType(type, kind).map((signature) => {
      const symbols = signature.getParameters();
      const isRequired = ({ valueDeclaration }: Declared): boolean => {
        const node = valueDeclaration?.resolve() ?? {};
        return !['questionToken', 'initializer', 'dotDotDotToken'].some((it) =>
          Reflect.get(node, it),
        );
      };
      return {
        parameters: symbols.map((symbol) =>
          this.#shapeOf(this.#checker.getTypeOfSymbol(symbol), `${place}(${symbol.name})`),
        ),
        required: symbols.findLastIndex(isRequired) + 1,
        returns: this.#shapeOf(this.#checker.getReturnTypeOfSignature(signature), `${place}()`),
      };
    });
  }
}

const isForeign = ({ declarations }: Declared): boolean =>
  declarations.length > 0 && declarations.every(({ path }) => path.includes('node_modules'));
