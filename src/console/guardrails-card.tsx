/** The guardrails of all tenants, and their violations. */
import { clockTime, count } from './format.ts';
import type { LiveState } from './live.ts';
import { Table } from './table.tsx';

export function GuardrailsCard({ liveState }: { readonly liveState: LiveState }) {
  const guardrails = liveState.answers['v1/guardrails']?.guardrails;
  if (guardrails === undefined) return null;
  const rows = guardrails.map(({ tenant, namespace, rule, value, mode, met }) => [
    namespace === null ? tenant : `${tenant}/${namespace}`,
    rule,
    value,
    mode,
    met === null
      ? 'none'
      : `${count(met.count)}, last at ${clockTime(met.lastMs)} from ${met.example.client}`,
  ]);
  return (
    <section class="card" aria-labelledby="guardrails-title">
      <h2 id="guardrails-title">Guardrails</h2>
      {rows.length === 0 ? (
        <p class="quiet">None are set. See cachectl tenant guardrail set.</p>
      ) : (
        <Table titles={['Applies to', 'Rule', 'Value', 'Mode', 'Violations']} {...{ rows }} />
      )}
    </section>
  );
}
