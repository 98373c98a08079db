using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Determines the kind of a statement, and rejects the SQL that SQLite's authorizer does not see, or cannot tell from SQLite's own.</summary>
internal static class StatementClassifier
{
    /// <exception cref="SqliteException">The statement cannot be replicated.</exception>
    public static StatementKind Classify(List<SqlToken> statement, SqlScope scope, RuleSet rules)
    {
        ReadOnlySpan<SqlToken> tokens = CollectionsMarshal.AsSpan(statement);
        if (SqlText.FindRollback(tokens, rules) is { } violation) throw WriteRules.Reject(violation);
        if (scope == SqlScope.Migration && ClassifyInScript(tokens) is { } kind) return kind;

        SqlToken first = tokens[0];
        if (tokens.Skip("PRAGMA")) throw RejectPragma(tokens);
        if (first.Is("EXPLAIN") || first.Is("VACUUM")) throw RejectLocal(first.Value.ToUpperInvariant());
        if (first.Is("ANALYZE")) return StatementKind.Analyze;
        if (first.Is("ALTER") || first.Is("REINDEX") || tokens.Skip("CREATE", "INDEX") || tokens.Skip("CREATE", "UNIQUE"))
            return StatementKind.Recompute;
        return first.Is("CREATE") || first.Is("DROP") ? StatementKind.Schema : StatementKind.Data;
    }

    /// <summary>Returns the error for a pragma, given the tokens after its keyword.</summary>
    public static SqliteException RejectPragma(ReadOnlySpan<SqlToken> tokens)
    {
        tokens.SkipMainSchema();
        string name = tokens is [var pragma, ..] ? $"PRAGMA {pragma.Value}" : "PRAGMA";
        return RejectLocal(name, tokens.Skip("optimize") ? " Use ANALYZE instead of PRAGMA optimize." : "");
    }

    private static SqliteException RejectLocal(string name, string advice = "") =>
        WriteRules.Reject($"{name} is not allowed, because its effect or result can differ between nodes.{advice}");

    /// <summary>
    /// Recognizes what the sqlite3 shell's .dump and EF Core put around the schema and the rows. A statement is skipped only if all of it matches, so that a
    /// missing semicolon cannot hide the next one.
    /// </summary>
    private static StatementKind? ClassifyInScript(ReadOnlySpan<SqlToken> tokens)
    {
        if (tokens.Skip("BEGIN"))
        {
            tokens.SkipAny("DEFERRED", "IMMEDIATE", "EXCLUSIVE");
            return IsEndOfTransactionStatement(tokens) ? StatementKind.Begin : null;
        }

        if (tokens.Skip("COMMIT") || tokens.Skip("END")) return IsEndOfTransactionStatement(tokens) ? StatementKind.Commit : null;

        // A migration checks foreign keys at its end. A dump makes the schema writable for sqlite_sequence, and for virtual tables, which are rejected below.
        // Many schema scripts choose a journal and its durability, which the node manages itself.
        if (tokens.Skip("PRAGMA"))
        {
            return tokens is [var pragma, var assignment, _, .. var rest]
                && pragma.IsName("foreign_keys", "defer_foreign_keys", "writable_schema", "journal_mode", "synchronous")
                && (assignment.Is('=') ? rest.IsEmpty : assignment.Is('(') && rest is [var last] && last.Is(')'))
                ? StatementKind.Redundant
                : null;
        }

        // Every replica already has sqlite_sequence, and none keeps the statistics of other builds of SQLite.
        if (tokens.Skip("CREATE", "TABLE"))
        {
            tokens.Skip("IF", "NOT", "EXISTS");
            return tokens is [var created, ..] && created.IsName("sqlite_sequence") && IsOneList(tokens[1..]) ? StatementKind.Redundant : null;
        }

        if (!tokens.Skip("INSERT", "INTO") || tokens is not [var table, .. var values]) return null;
        if (table.IsName("sqlite_schema", "sqlite_master"))
            throw WriteRules.Reject(
                $"A migration cannot write {table.Value}, as the dump of a database with virtual tables does. Import the database file instead, "
                + "or replace that statement and the virtual table's own tables with CREATE VIRTUAL TABLE.");
        return table.IsName("sqlite_stat3", "sqlite_stat4") && values.Skip("VALUES") && IsOneList(values) ? StatementKind.Redundant : null;
    }

    private static bool IsEndOfTransactionStatement(ReadOnlySpan<SqlToken> tokens) => tokens.IsEmpty || (tokens.Skip("TRANSACTION") && tokens.IsEmpty);

    private static bool IsOneList(ReadOnlySpan<SqlToken> tokens)
    {
        for (int i = 0, depth = 0; i < tokens.Length; i++)
        {
            depth += tokens[i].Is('(') ? 1 : tokens[i].Is(')') ? -1 : 0;
            if (depth <= 0) return i > 0 && i == tokens.Length - 1;
        }

        return false;
    }
}
