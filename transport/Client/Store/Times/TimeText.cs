using System.Globalization;

namespace DEngine.Store;

/// <summary>Formats and parses times for the command line, the HTTP API and messages, as ISO 8601 with a time zone.</summary>
internal static class TimeText
{
    public const string Example = "2026-03-01T14:30:00Z";

    private static readonly string[] WithoutZone = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFF", "yyyy-MM-dd'T'HH:mm"];
    private static readonly string[] Zones = ["'Z'", "zzz", "zz"];
    private static readonly string[] WithZone = [.. WithoutZone.SelectMany(static format => Zones.Select(zone => format + zone))];

    /// <summary>Formats a time in UTC, with milliseconds only if they are not zero.</summary>
    public static string Of(DateTimeOffset time) =>
        time.UtcDateTime.ToString(time.Millisecond == 0 ? "yyyy-MM-dd'T'HH:mm:ss'Z'" : "yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <returns>The time in UTC and whole milliseconds, or null if the text is not a time with a time zone.</returns>
    public static DateTimeOffset? Read(string text) => Read(text, WithZone);

    /// <summary>Parses a time or a date without a time zone as UTC, for the error message that rejects it.</summary>
    public static DateTimeOffset? ReadWithoutZone(string text) => Read(text, [.. WithoutZone, "yyyy-MM-dd"]);

    private static DateTimeOffset? Read(string text, string[] formats) =>
        DateTimeOffset.TryParseExact(text.ToUpperInvariant().Replace(' ', 'T'), formats,
            CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? DateTimeOffset.FromUnixTimeMilliseconds(time.ToUnixTimeMilliseconds())
            : null;
}
