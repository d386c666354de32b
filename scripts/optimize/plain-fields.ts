/**
 * Lets V8 know the types of a class' fields.
 *
 * A field that is declared without a value starts as `undefined`. V8 then treats it as mutable and of any
 * type, and checks it at every use. So the declaration is removed where the constructor assigns the field.
 * Private fields must be declared, so private members become ordinary ones: `#head` of `Queue` is `head$Queue`.
 *
 * This makes them enumerable. Instances must not be serialized, logged or spread.
 */
import { Visitor, type Class, type PropertyKey } from 'oxc-parser';
import { edited, parse, type Edit } from './edits.ts';

export function withPlainFields(code: string): string {
  const edits: Edit[] = [];
  const enclosing: Class[] = [];
  const enter = (node: Class): void => {
    enclosing.push(node);
    const assigned = assignedByConstructor(node);
    for (const member of node.body.body) {
      if (member.type !== 'PropertyDefinition' || member.static || member.computed) continue;
      if (member.value === null && assigned.includes(nameOf(member.key))) {
        edits.push({ start: member.start, end: member.end, text: '' });
      }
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
      if (!owner?.id) throw new Error(`the class of #${name} needs a name`);
      edits.push({ start, end, text: `${name}$${owner.id.name}` });
    },
  }).visit(parse(code));
  return edited(code, edits);
}

function nameOf(key: PropertyKey): string {
  if (key.type === 'PrivateIdentifier') return `#${key.name}`;
  return key.type === 'Identifier' ? key.name : '';
}

/** Only assignments outside any condition count: all instances must get the same fields in the same order. */
function assignedByConstructor({ body }: Class): string[] {
  const statements = body.body.flatMap((member) =>
    member.type === 'MethodDefinition' && member.kind === 'constructor'
      ? (member.value.body?.body ?? [])
      : [],
  );
  return statements.flatMap((statement) => {
    if (statement.type !== 'ExpressionStatement') return [];
    if (statement.expression.type !== 'AssignmentExpression') return [];
    const { left } = statement.expression;
    if (left.type !== 'MemberExpression' || left.computed) return [];
    return left.object.type === 'ThisExpression' ? [nameOf(left.property)] : [];
  });
}
