using System.Globalization;

namespace DEngine.Store;

/// <summary>Times as the command line, the HTTP API and messages write them: ISO 8601 with a zone.</summary>
internal static class TimeText
{
    public const string Example = "2026-03-01T14:30:00Z";

    private static readonly string[] WithoutZone = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFF", "yyyy-MM-dd'T'HH:mm"];
    private static readonly string[] Zones = ["'Z'", "zzz", "zz"];
    private static readonly string[] WithZone = [.. WithoutZone.SelectMany(static format => Zones.Select(zone => format + zone))];

    /// <summary>In UTC, with milliseconds only if it has some.</summary>
    public static string Of(DateTimeOffset time) =>
        time.UtcDateTime.ToString(time.Millisecond == 0 ? "yyyy-MM-dd'T'HH:mm:ss'Z'" : "yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <returns>The time in UTC and whole milliseconds; null: the text is no time with a zone.</returns>
    public static DateTimeOffset? Read(string text) => Read(text, WithZone);

    /// <summary>For the message that refuses a time or a day without a zone: takes it for UTC.</summary>
    public static DateTimeOffset? ReadWithoutZone(string text) => Read(text, [.. WithoutZone, "yyyy-MM-dd"]);

    private static DateTimeOffset? Read(string text, string[] formats) =>
        DateTimeOffset.TryParseExact(text.ToUpperInvariant().Replace(' ', 'T'), formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? DateTimeOffset.FromUnixTimeMilliseconds(time.ToUnixTimeMilliseconds())
            : null;
}
