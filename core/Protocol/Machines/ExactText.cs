using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace DEngine.Protocol.Services;

/// <summary>Reads the strings in a state machine's JSON that System.Text.Json cannot read by itself, namely those with a lone surrogate.</summary>
internal static class ExactText
{
    // These markers are written as the first item of a sorted collection, to name its sort order. No key is written this way, because escapes in keys are
    // upper case. A release with feature level 0.1 rejects the lone surrogate, so it cannot mistake the markers for keys.
    public const string OrdinalMark = @"\udc00ordinal";
    public const string CultureMark = @"\udc00culture";

    /// <summary>
    /// Reads a string that may contain a lone surrogate, which the JSON reader would reject. Such a string is unescaped as a regular expression, whose escapes
    /// include all of JSON's.
    /// </summary>
    public static string Read(ref Utf8JsonReader reader) =>
        reader.ValueIsEscaped && reader.ValueSpan.IndexOf("\\uD"u8) >= 0 ? Regex.Unescape(Encoding.UTF8.GetString(reader.ValueSpan)) : reader.GetString()!;

    public static bool IsMark(in Utf8JsonReader reader) =>
        reader.ValueIsEscaped && (Ascii.Equals(reader.ValueSpan, OrdinalMark) || Ascii.Equals(reader.ValueSpan, CultureMark));
}
