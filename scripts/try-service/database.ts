/**
 * Replaces `examples/service/database.js` with a client of the shared database in `articles.ts`.
 */
export async function openArticles() {
  const url = process.env['ARTICLES'] ?? '';
  const ask = async (id: string, init?: RequestInit): Promise<{ article?: unknown }> => {
    const response = await fetch(`${url}/${id}`, init);
    if (!response.ok) throw new Error(`the database answers ${response.status}`);
    const answer: unknown = await response.json();
    return answer instanceof Object ? answer : {};
  };
  return {
    queries: 0,
    async find(id: string) {
      this.queries++;
      return (await ask(id)).article;
    },
    async save(id: string, article: unknown) {
      await ask(id, { method: 'PUT', body: JSON.stringify({ article }) });
    },
  };
}
