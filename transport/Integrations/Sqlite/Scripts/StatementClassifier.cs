using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Determines the kind of a statement, and rejects the SQL that SQLite's authorizer does not see, or cannot tell from SQLite's own.</summary>
internal static class StatementClassifier
{
    /// <exception cref="SqliteException">The statement cannot be replicated.</exception>
    public static StatementKind Classify(List<SqlToken> statement, SqlScope scope)
    {
        ReadOnlySpan<SqlToken> tokens = CollectionsMarshal.AsSpan(statement);
        if (statement.Exists(static token => token.Is("ROLLBACK"))) throw WriteRules.Reject(SqlText.RollbackMessage);
        if (scope == SqlScope.Migration && ClassifyInScript(tokens) is { } kind) return kind;

        SqlToken first = tokens[0];
        if (first.Is("PRAGMA") || first.Is("EXPLAIN") || first.Is("VACUUM"))
        {
            string name = first.Is("PRAGMA") && tokens is [_, var pragma, ..] ? $"PRAGMA {pragma.Value}" : first.Value.ToUpperInvariant();
            string advice = Skip(ref tokens, "PRAGMA", "optimize") ? " Use ANALYZE instead of PRAGMA optimize." : "";
            throw WriteRules.Reject($"{name} is not allowed, because its effect or result can differ between nodes.{advice}");
        }

        if (first.Is("ANALYZE")) return StatementKind.Analyze;
        if (first.Is("ALTER") || first.Is("REINDEX") || Skip(ref tokens, "CREATE", "INDEX") || Skip(ref tokens, "CREATE", "UNIQUE"))
            return StatementKind.Recompute;
        return first.Is("CREATE") || first.Is("DROP") ? StatementKind.Schema : StatementKind.Data;
    }

    /// <summary>
    /// Recognizes what the sqlite3 shell's .dump and EF Core put around the schema and the rows. A statement is skipped only if all of it matches, so that a
    /// missing semicolon cannot hide the next one.
    /// </summary>
    private static StatementKind? ClassifyInScript(ReadOnlySpan<SqlToken> tokens)
    {
        if (Skip(ref tokens, "BEGIN"))
        {
            _ = Skip(ref tokens, "DEFERRED") || Skip(ref tokens, "IMMEDIATE") || Skip(ref tokens, "EXCLUSIVE");
            return IsEndOfTransactionStatement(tokens) ? StatementKind.Begin : null;
        }

        if (Skip(ref tokens, "COMMIT") || Skip(ref tokens, "END")) return IsEndOfTransactionStatement(tokens) ? StatementKind.Commit : null;

        // A migration checks foreign keys at its end. A dump makes the schema writable for sqlite_sequence, and for virtual tables, which are rejected below.
        // Many schema scripts choose a journal and its durability, which the node manages itself.
        if (Skip(ref tokens, "PRAGMA"))
        {
            return tokens is [var pragma, var assignment, _, .. var rest]
                && pragma.IsName("foreign_keys", "defer_foreign_keys", "writable_schema", "journal_mode", "synchronous")
                && (assignment.Is('=') ? rest.IsEmpty : assignment.Is('(') && rest is [var last] && last.Is(')'))
                ? StatementKind.Redundant
                : null;
        }

        // Every replica already has sqlite_sequence, and none keeps the statistics of other builds of SQLite.
        if (Skip(ref tokens, "CREATE", "TABLE"))
        {
            Skip(ref tokens, "IF", "NOT", "EXISTS");
            return tokens is [var created, ..] && created.IsName("sqlite_sequence") && IsOneList(tokens[1..]) ? StatementKind.Redundant : null;
        }

        if (!Skip(ref tokens, "INSERT", "INTO") || tokens is not [var table, .. var values]) return null;
        if (table.IsName("sqlite_schema", "sqlite_master"))
            throw WriteRules.Reject(
                $"A migration cannot write {table.Value}, as the dump of a database with virtual tables does. Import the database file instead, "
                + "or replace that statement and the virtual table's own tables with CREATE VIRTUAL TABLE.");
        return table.IsName("sqlite_stat3", "sqlite_stat4") && Skip(ref values, "VALUES") && IsOneList(values) ? StatementKind.Redundant : null;
    }

    private static bool IsEndOfTransactionStatement(ReadOnlySpan<SqlToken> tokens) => tokens.IsEmpty || (Skip(ref tokens, "TRANSACTION") && tokens.IsEmpty);

    private static bool IsOneList(ReadOnlySpan<SqlToken> tokens)
    {
        for (int i = 0, depth = 0; i < tokens.Length; i++)
        {
            depth += tokens[i].Is('(') ? 1 : tokens[i].Is(')') ? -1 : 0;
            if (depth <= 0) return i > 0 && i == tokens.Length - 1;
        }

        return false;
    }

    /// <summary>Removes the keywords from the start of the tokens, if all of them are there.</summary>
    private static bool Skip(ref ReadOnlySpan<SqlToken> tokens, params ReadOnlySpan<string> keywords)
    {
        for (int i = 0; i < keywords.Length; i++)
        {
            if (i == tokens.Length || !tokens[i].Is(keywords[i])) return false;
        }

        tokens = tokens[keywords.Length..];
        return true;
    }
}
