namespace DEngine.Load;

/// <summary>
/// Splits a key into the prefixes that a person would name. A key is given as Latin-1 text, with one character for each byte. "/registry/pods/shop/web" has
/// "/registry/", "/registry/pods/" and "/registry/pods/shop/". "users:123" has "users:", "job-17" has "job-", "order4711" has "order", and "sessionkey" has
/// "sess".
/// </summary>
internal static class KeyPrefixes
{
    public const int CountMax = 5;

    private const string Separators = "/:", WeakSeparators = "-_.|#";
    private const int PlainLength = 4;

    /// <param name="key">The key, or its beginning.</param>
    /// <param name="lengths">Receives the lengths of the prefixes, shortest first. It must have space for <see cref="CountMax"/> elements.</param>
    /// <returns>The number of prefixes.</returns>
    public static int Find(ReadOnlySpan<char> key, Span<int> lengths)
    {
        // A leading separator, as in "/registry", does not end a prefix.
        int start = Math.Min(1, key.Length), count = 0;
        string separators = key[start..].ContainsAny(Separators) ? Separators : WeakSeparators;
        while (count < CountMax && key[start..].IndexOfAny(separators) is >= 0 and var found) lengths[count++] = start += found + 1;
        if (count > 0) return count;

        int length = key.IndexOfAnyInRange('0', '9') is > 0 and var digit ? digit : PlainLength;
        while (length < key.Length && IsUtf8Continuation(key[length])) length++;
        lengths[0] = length;
        return length < key.Length ? 1 : 0;
    }

    private static bool IsUtf8Continuation(char next) => next is >= '\x80' and <= '\xbf';
}
