using System.Text.RegularExpressions;

namespace DEngine.Configuration.Toml;

/// <summary>Explains common syntax errors in plain words, because Tomlyn's messages are phrased in terms of tokens.</summary>
internal static partial class TomlHints
{
    /// <param name="line">The line of the error.</param>
    /// <param name="openArrayLine">The line on which an array begins that is still open at the error, or null if no array is open.</param>
    /// <returns>A clause to append to the message, or an empty string if there is no hint.</returns>
    public static string For(string line, int? openArrayLine) =>
        Invisible().Match(line) is { Success: true } found ? $"; the line has the invisible character U+{(int)found.Value[0]:X4}"
        : line.Contains('\uFFFD', StringComparison.Ordinal) ? "; the file may be truncated or have mixed encodings, so save it as UTF-8"
        : line.Contains('\r', StringComparison.Ordinal) ? "; lines must end in LF or CRLF, not in CR alone"
        : line.StartsWith("```", StringComparison.Ordinal) ? "; remove the Markdown fence"
        : openArrayLine is not null && Statement().IsMatch(line) ? $"; the array that starts on line {openArrayLine} has no closing ]"
        : Backslash().IsMatch(line) ? "; write a path with / or in single quotes"
        : UnclosedText().IsMatch(line) ? "; the closing quote is missing"
        : CapitalBoolean().IsMatch(line) ? "; write true or false in lower case"
        : NumberWithUnit().IsMatch(line) ? "; write the number without a unit"
        : UnquotedText().IsMatch(line) ? "; a string must be enclosed in straight quotes"
        : "";

    [GeneratedRegex(@"[\p{Zs}\p{Cf}-[ ]]")]
    private static partial Regex Invisible();

    [GeneratedRegex(@"^\s*(?:[\w.]+\s*=|\[)")]
    private static partial Regex Statement();

    [GeneratedRegex(@"^[^#""]*""[^""\\]*\\[^""]")]
    private static partial Regex Backslash();

    [GeneratedRegex(@"^[^#""']*(?:""[^""]*|'[^']*)$")]
    private static partial Regex UnclosedText();

    [GeneratedRegex(@"^[^#=]*=\s*(?:True|False|TRUE|FALSE)\b")]
    private static partial Regex CapitalBoolean();

    [GeneratedRegex(@"^[^#=]*=\s*\d+ ?[a-zA-Z]+\s*(?:#|$)")]
    private static partial Regex NumberWithUnit();

    /// <summary>Matches an unquoted word, path or address, or a typographic quote, after an equals sign.</summary>
    [GeneratedRegex(@"^[^#]*?=[ \t]*(?!(?:true|false)\b)(?:[\p{L}./“”‘’]|[\d.]+:)", RegexOptions.IgnoreCase)]
    private static partial Regex UnquotedText();
}
