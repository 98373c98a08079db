namespace DEngine.Sqlite;

/// <summary>Splits SQL into tokens and statements in one pass. Quotes, comments and white space follow SQLite's rules, and syntax is left to SQLite.</summary>
internal static class SqlTokenizer
{
    public static IEnumerable<SqlToken> Read(string sql)
    {
        for (int start = SkipSpace(sql, 0); start < sql.Length;)
        {
            SqlToken token = ReadToken(sql, start);
            yield return token;
            start = SkipSpace(sql, token.End);
        }
    }

    /// <summary>Returns the tokens of each statement that is not empty, without its semicolon. The list is reused for the next statement.</summary>
    public static IEnumerable<List<SqlToken>> ReadStatements(string sql)
    {
        List<SqlToken> statement = [];
        foreach (SqlToken token in Read(sql))
        {
            if (!token.Is(';') || IsInTriggerBody(statement))
            {
                statement.Add(token);
            }
            else if (statement.Count > 0)
            {
                yield return statement;
                statement.Clear();
            }
        }

        if (statement.Count > 0) yield return statement;
    }

    /// <summary>A trigger ends with "; END". The END of a CASE never follows a semicolon.</summary>
    private static bool IsInTriggerBody(List<SqlToken> tokens) =>
        tokens is [var first, var second, var third, ..] && first.Is("CREATE")
        && (second.Is("TRIGGER") || (third.Is("TRIGGER") && (second.Is("TEMP") || second.Is("TEMPORARY"))))
        && !(tokens[^1].Is("END") && tokens[^2].Is(';'));

    private static SqlToken ReadToken(string sql, int start)
    {
        int end = start + 1;
        switch (sql[start])
        {
            case '[':
                return new(sql, TokenKind.QuotedName, start, After(sql, "]", end));
            case '\'' or '"' or '`':
                // A doubled quote continues the token.
                ReadOnlySpan<char> quote = sql.AsSpan(start, 1);
                end = After(sql, quote, end);
                while (sql.AsSpan(end).StartsWith(quote)) end = After(sql, quote, end + 1);
                return new(sql, quote[0] == '\'' ? TokenKind.Text : TokenKind.QuotedName, start, end);
            case '?':
                while (end < sql.Length && char.IsAsciiDigit(sql[end])) end++;
                return new(sql, TokenKind.Parameter, start, end);
            case '@' or '$' or ':' or '#':
                end = AfterWord(sql, end);
                return new(sql, end > start + 1 ? TokenKind.Parameter : TokenKind.Symbol, start, end);
            default:
                return IsWordCharacter(sql[start]) ? new(sql, TokenKind.Word, start, AfterWord(sql, end)) : new(sql, TokenKind.Symbol, start, end);
        }
    }

    private static int SkipSpace(string sql, int position)
    {
        while (true)
        {
            switch (sql.AsSpan(position))
            {
                case [' ' or '\t' or '\n' or '\f' or '\r' or '\uFEFF', ..]:
                    position++;
                    break;
                case ['-', '-', ..]:
                    position = After(sql, "\n", position + 2);
                    break;
                case ['/', '*', ..]:
                    position = After(sql, "*/", position + 2);
                    break;
                default:
                    return position;
            }
        }
    }

    private static int After(string sql, ReadOnlySpan<char> terminator, int position) =>
        sql.AsSpan(position).IndexOf(terminator) is >= 0 and var offset ? position + offset + terminator.Length : sql.Length;

    private static int AfterWord(string sql, int position)
    {
        while (position < sql.Length && IsWordCharacter(sql[position])) position++;
        return position;
    }

    private static bool IsWordCharacter(char character) => char.IsAsciiLetterOrDigit(character) || character is '_' or '$' or >= '\u0080';
}
