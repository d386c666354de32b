/**
 * Lets V8 know the types of a class' fields.
 *
 * A field that is declared without a value starts as `undefined`. V8 then treats it as mutable and of any
 * type, and checks it at every use. So the declaration is removed where the constructor assigns the field.
 * Private fields must be declared, so private members become ordinary ones: `#head` of `Queue` is `head$Queue`.
 *
 * This makes them enumerable. Instances must not be serialized, logged or spread.
 *
 * V8 also assumes that a field stays constant, and that a small integer stays one. When that ends, it
 * discards all code that uses the field, which is often the whole request path. So a field that is not
 * `readonly` is written twice at the start, and a time or a total starts as a double.
 */
import {
  Visitor,
  type Class,
  type Expression,
  type PropertyDefinition,
  type PropertyKey,
} from 'oxc-parser';
import { edited, parse, type Edit } from './edits.ts';

/** Matches `Class.field` for numbers that become fractional or exceed 2^31. */
const DOUBLES = new RegExp(
  [
    /(Us|Ms)(Max|Before)?$/,
    /\.(bytes(Added|Read|Sent|Written|Moved|Resident|Live|Reserved)?|(payload|capacity)Bytes)$/,
    /\.(hits|misses|operations|changes|sampleBelow)$/,
    /^(Ghost|Miniature|NodeStats|LatencyHistogram)\./,
  ]
    .map(({ source }) => source)
    .join('|'),
);

/** @param code TypeScript */
export function withPlainFields(code: string): string {
  const edits: Edit[] = [];
  const enclosing: Class[] = [];
  const enter = (node: Class): void => {
    enclosing.push(node);
    const assigned = assignedByConstructor(node);
    for (const member of node.body.body) {
      if (member.type !== 'PropertyDefinition' || member.static || member.computed) continue;
      const later = member.value === null ? assigned.get(nameOf(member.key)) : undefined;
      if (later !== undefined) edits.push({ start: member.start, end: member.end, text: '' });
      if (!member.readonly && !member.declare) edits.push(...generalized(node, member, later));
    }
  };
  const leave = (): void => void enclosing.pop();
  new Visitor({
    ClassDeclaration: enter,
    ClassExpression: enter,
    'ClassDeclaration:exit': leave,
    'ClassExpression:exit': leave,
    BinaryExpression({ left }: { left: PropertyKey }) {
      if (left.type === 'PrivateIdentifier') throw new Error(`'#${left.name} in' is not supported`);
    },
    PrivateIdentifier({ name, start, end }) {
      const owner = enclosing.findLast(({ body }) =>
        body.body.some((member) => 'key' in member && nameOf(member.key) === `#${name}`),
      );
      edits.push({ start, end, text: plainName(owner, name) });
    },
  }).visit(parse(code, 'ts'));
  return edited(code, edits);
}

function plainName(owner: Class | undefined, name: string): string {
  if (!owner?.id) throw new Error(`the class of #${name} needs a name`);
  return `${name}$${owner.id.name}`;
}

/**
 * Adds a write before the field's first one.
 *
 * @param later the value that the constructor assigns, if the field has no initializer
 */
function generalized(
  owner: Class,
  { key, value, end }: PropertyDefinition,
  later?: Expression,
): Edit[] {
  if (key.type !== 'Identifier' && key.type !== 'PrivateIdentifier') return [];
  const field = `this.${key.type === 'Identifier' ? key.name : plainName(owner, key.name)}`;
  const first = value ?? later;
  if (first === undefined) return [{ start: end - 1, end, text: ` = ${field} = undefined;` }];
  const isNumber = first.type === 'Literal' && typeof first.value === 'number';
  if (isNumber && DOUBLES.test(`${owner.id?.name}.${key.name}`)) {
    return [{ ...first, text: `(${field} = 0.5, ${first.raw})` }];
  }
  return [{ start: first.start, end: first.start, text: `${field} = ` }];
}

function nameOf(key: PropertyKey): string {
  if (key.type === 'PrivateIdentifier') return `#${key.name}`;
  return key.type === 'Identifier' ? key.name : '';
}

/** Only assignments outside any condition count: all instances must get the same fields in the same order. */
function assignedByConstructor({ body }: Class): Map<string, Expression> {
  const statements = body.body.flatMap((member) =>
    member.type === 'MethodDefinition' && member.kind === 'constructor'
      ? (member.value.body?.body ?? [])
      : [],
  );
  const entries = statements.flatMap((statement): Array<[string, Expression]> => {
    if (statement.type !== 'ExpressionStatement') return [];
    if (statement.expression.type !== 'AssignmentExpression') return [];
    const { left, right } = statement.expression;
    if (left.type !== 'MemberExpression' || left.computed) return [];
    return left.object.type === 'ThisExpression' ? [[nameOf(left.property), right]] : [];
  });
  return new Map(entries);
}
