using System.Text;

namespace DEngine.Sqlite;

/// <summary>Quotes names and text, and examines the application's SQL before SQLite prepares it.</summary>
internal static class SqlText
{
    public const string RollbackMessage = "ROLLBACK is not allowed, because commands share a transaction. Use ABORT, which rolls back the whole command.";

    /// <summary>Quotes an identifier.</summary>
    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    /// <summary>Returns a name or text without its quotes, if it has any.</summary>
    public static string Unquote(ReadOnlySpan<char> token) => token switch
    {
        ['[', .. var name, _] => name.ToString(),
        ['\'' or '"' or '`', .. var text, _] => text.ToString().Replace(new string(token[0], 2), token[..1].ToString(), StringComparison.Ordinal),
        _ => token.ToString(),
    };

    /// <summary>SQLite ends a statement at a NUL character, and Microsoft.Data.Sqlite would then loop forever on the rest.</summary>
    public static void RejectNul(string sql)
    {
        if (sql.Contains('\0', StringComparison.Ordinal)) throw WriteRules.Reject("The SQL contains a NUL character. Pass such text as a parameter.");
    }

    /// <summary>Returns SQL on one line for an operator to read. It has no comments, and a question mark in place of each literal.</summary>
    /// <param name="sql">One or more statements.</param>
    /// <param name="lengthMax">The length at which the text is cut off.</param>
    /// <param name="isUnchecked">Whether SQLite has not accepted the SQL yet, so that it may have a value in double quotes, as MySQL allows.</param>
    public static string WithoutValues(string sql, int lengthMax = 300, bool isUnchecked = false)
    {
        var text = new StringBuilder();
        bool mayHaveQuotedValues = false;
        SqlToken previous = default;
        foreach (SqlToken token in SqlTokenizer.Read(sql))
        {
            if (text.Length > lengthMax) break;
            if (text.Length > 0 && token.Start > previous.End) text.Append(' ');
            mayHaveQuotedValues |= isUnchecked && (token.Is('=') || token.Is("VALUES") || token.Is("WHERE") || token.Is("SELECT") || token.Is("DEFAULT"));
            bool isValue = token.Kind == TokenKind.Text || (token.Kind == TokenKind.Word && char.IsAsciiDigit(token.Span[0]))
                || (mayHaveQuotedValues && token.Span[0] == '"' && !IsCertainlyName(token, previous));
            if (isValue) text.Append('?');
            else text.Append(token.Span[..Math.Min(token.Span.Length, lengthMax + 1)]);
            previous = token;
        }

        return text.Length > lengthMax ? $"{text.ToString(0, lengthMax - (char.IsLowSurrogate(text[lengthMax]) ? 1 : 0))}…" : text.ToString();
    }

    /// <summary>Returns why a statement is rejected if it can roll back SQLite's transaction, and otherwise null.</summary>
    public static string? FindRollback(ReadOnlySpan<SqlToken> tokens, RuleSet rules)
    {
        string? violation = null;
        for (int i = 0; i < tokens.Length; i++)
        {
            if (!tokens[i].Is("ROLLBACK")) continue;
            bool isKeyword = i == 0 || (tokens[..i] is [.., var first, var second] && ((second.Is("OR") && (first.Is("INSERT") || first.Is("UPDATE")))
                || (first.Is("ON") && second.Is("CONFLICT")) || (first.Is("RAISE") && second.Is('('))));
            if (isKeyword) return RollbackMessage;
            if (!rules.AcceptsRollbackAsName) violation = $"The name rollback needs quotes.{RuleSet.AfterUpgrade("it works without them")}";
        }

        return violation;
    }

    private static bool IsCertainlyName(SqlToken token, SqlToken previous) =>
        token.Sql.AsSpan(token.End).TrimStart() is ['.' or '=', ..] || previous.Is('.') || previous.Is("FROM") || previous.Is("JOIN") || previous.Is("AS");
}
