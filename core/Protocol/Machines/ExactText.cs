using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace DEngine.Protocol.Services;

/// <summary>The texts in a state machine's JSON that System.Text.Json does not read by itself: those with a lone surrogate.</summary>
internal static class ExactText
{
    // The first item of a sorted collection may name its order. No key is written so: escapes are in upper case. A program of level 0.1 refuses the lone
    // surrogate, so it cannot take these for keys.
    public const string OrdinalMark = @"\udc00ordinal";
    public const string CultureMark = @"\udc00culture";

    /// <summary>The reader refuses a lone surrogate. The escapes of JSON are among those of regular expressions.</summary>
    public static string Read(ref Utf8JsonReader reader) =>
        reader.ValueIsEscaped && reader.ValueSpan.IndexOf("\\uD"u8) >= 0 ? Regex.Unescape(Encoding.UTF8.GetString(reader.ValueSpan)) : reader.GetString()!;

    public static bool IsMark(in Utf8JsonReader reader) =>
        reader.ValueIsEscaped && (Ascii.Equals(reader.ValueSpan, OrdinalMark) || Ascii.Equals(reader.ValueSpan, CultureMark));
}
