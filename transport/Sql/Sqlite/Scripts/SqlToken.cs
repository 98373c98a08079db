namespace DEngine.Sqlite;

internal enum TokenKind
{
    /// <summary>A keyword, a name without quotes, or the digits of a number.</summary>
    Word,
    QuotedName,
    Text,
    Parameter,

    /// <summary>Any other single character.</summary>
    Symbol,
}

/// <summary>A token of SQL. The default value matches nothing.</summary>
/// <param name="Sql">The whole SQL that contains the token.</param>
/// <param name="Kind">The kind of token.</param>
/// <param name="Start">The position of the first character.</param>
/// <param name="End">The position after the last character.</param>
internal readonly record struct SqlToken(string Sql, TokenKind Kind, int Start, int End)
{
    public ReadOnlySpan<char> Span => Sql.AsSpan(Start, End - Start);

    /// <summary>Gets the name or text, without its quotes.</summary>
    public string Value => SqlText.Unquote(Span);

    public bool Is(char symbol) => Kind == TokenKind.Symbol && Sql[Start] == symbol;

    public bool Is(string keyword) => Kind == TokenKind.Word && Span.Equals(keyword, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns whether the token is one of the names, with or without quotes.</summary>
    public bool IsName(params ReadOnlySpan<string> names)
    {
        ReadOnlySpan<char> value = Kind is TokenKind.QuotedName or TokenKind.Text ? Value : Span;
        foreach (string name in names)
        {
            if (value.Equals(name, StringComparison.OrdinalIgnoreCase)) return true;
        }

        return false;
    }
}
