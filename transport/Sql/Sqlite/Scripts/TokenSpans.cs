namespace DEngine.Sqlite;

/// <summary>Consumes tokens from the start of a statement. Each method that returns false has left the tokens unchanged.</summary>
internal static class TokenSpans
{
    /// <summary>Removes the keywords from the start of the tokens, if all of them are there.</summary>
    public static bool Skip(this ref ReadOnlySpan<SqlToken> tokens, params ReadOnlySpan<string> keywords)
    {
        for (int i = 0; i < keywords.Length; i++)
        {
            if (i == tokens.Length || !tokens[i].Is(keywords[i])) return false;
        }

        tokens = tokens[keywords.Length..];
        return true;
    }

    /// <summary>Removes the first token, if it is one of the keywords.</summary>
    public static bool SkipAny(this ref ReadOnlySpan<SqlToken> tokens, params ReadOnlySpan<string> keywords)
    {
        foreach (string keyword in keywords)
        {
            if (tokens.Skip(keyword)) return true;
        }

        return false;
    }

    /// <summary>Removes the prefix "main." of a name.</summary>
    public static void SkipMainSchema(this ref ReadOnlySpan<SqlToken> tokens)
    {
        if (tokens is [var schema, var dot, .. var rest] && schema.IsName("main") && dot.Is('.')) tokens = rest;
    }
}
