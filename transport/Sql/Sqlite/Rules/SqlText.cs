using System.Text;
using System.Text.RegularExpressions;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Quotes names and text, and examines the application's SQL before SQLite prepares it.</summary>
internal static partial class SqlText
{
    private const string RollbackMessage = "ROLLBACK is not allowed, because commands share a transaction. Use ABORT, which rolls back the whole command.";

    /// <summary>Quotes an identifier.</summary>
    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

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

    /// <summary>Rejects what release 0.7.0 rejects before SQLite sees it. <see cref="StatementClassifier"/> does this for the current rules.</summary>
    public static void VerifyLegacy(string sql)
    {
        RejectNul(sql);
        string code = QuotedOrComment().Replace(sql, " ");
        if (Rollback().IsMatch(code)) throw WriteRules.Reject(RollbackMessage);
        if (LocalStatement().Match(code) is not { Success: true } match) return;
        string keyword = match.Groups[1].Value.ToUpperInvariant();
        throw WriteRules.Reject($"{keyword} is not allowed, because its effect or result can differ between nodes." + keyword switch
        {
            "ANALYZE" => RuleSet.AfterUpgrade("it works"),
            "PRAGMA" => RuleSet.AfterUpgrade("a migration can contain PRAGMA foreign_keys"),
            _ => "",
        });
    }

    /// <param name="sql">The SQL, whose quoted text and comments are ignored.</param>
    /// <param name="keywords">The alternatives, separated by "|".</param>
    public static bool HasKeyword(string sql, string keywords) =>
        Regex.IsMatch(Blank(sql), $@"\b(?:{keywords})\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);

    /// <summary>
    /// Quotes the name of a new object if it is IF. SQLite stores the statement without the words before the name, cannot parse the result, and then reports
    /// the database as corrupted.
    /// </summary>
    public static string QuoteAmbiguousName(string statement)
    {
        string code = QuotedOrComment().Replace(statement, static match => new string(match.Value[0] is '-' or '/' or '\uFEFF' ? ' ' : '_', match.Length));
        return ObjectNamedIf().Match(code) is { Success: true, Groups: [_, var name] }
            ? $"{statement[..name.Index]}\"{name.Value}\"{statement[(name.Index + name.Length)..]}"
            : statement;
    }

    /// <summary>Splits a migration as release 0.7.0 does. <see cref="SqlTokenizer"/> does this for the current rules.</summary>
    public static IEnumerable<string> SplitStatements(string sql)
    {
        string code = Blank(sql);
        int start = 0;
        for (int end = 1; end < sql.Length; end++)
        {
            // A semicolon in the body of a trigger does not end the statement.
            if (code[end - 1] != ';' || raw.sqlite3_complete(sql[start..end]) == 0) continue;
            yield return sql[start..end];
            start = end;
        }

        if (!sql.AsSpan(start).IsWhiteSpace()) yield return sql[start..];
    }

    /// <summary>Replaces quoted text and comments with spaces.</summary>
    private static string Blank(string sql) => QuotedOrComment().Replace(sql, static match => new string(' ', match.Length));

    [GeneratedRegex(
        @"^[\s;]*CREATE\s+(?:(?:UNIQUE|VIRTUAL)\s+)?(?:TABLE|VIEW|INDEX|TRIGGER)\s*"
        + @"(?:IF\s+NOT\s+EXISTS\s*(?:\w+\s*\.\s*)?|\w+\s*\.\s*)\b(IF)(?![\w$\u0080-\uFFFF])",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex ObjectNamedIf();

    [GeneratedRegex("""'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--[^\n]*|/\*.*?(?:\*/|\z)|\uFEFF""", RegexOptions.Singleline)]
    private static partial Regex QuotedOrComment();

    [GeneratedRegex(@"\bROLLBACK\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Rollback();

    [GeneratedRegex(@"(?:^|;)\s*(PRAGMA|EXPLAIN|ANALYZE|VACUUM)\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex LocalStatement();

    private static bool IsCertainlyName(SqlToken token, SqlToken previous) =>
        token.Sql.AsSpan(token.End).TrimStart() is ['.' or '=', ..] || previous.Is('.') || previous.Is("FROM") || previous.Is("JOIN") || previous.Is("AS");
}
