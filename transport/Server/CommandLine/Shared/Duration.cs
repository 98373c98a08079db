using System.Globalization;

namespace DEngine.Server.CommandLine.Shared;

/// <summary>Parses a duration: a number of seconds, or a number with the unit ms, s, m or h.</summary>
internal static class Duration
{
    /// <summary>Parses a duration. A comma is rejected, because 1,500 is a second and a half in some countries, and 25 minutes in others.</summary>
    /// <returns>The number of seconds, or null if the text is not a duration.</returns>
    public static double? Seconds(string text)
    {
        (string number, double unitMs) = text switch
        {
            [.. var digits, 'm', 's'] => (digits, 1),
            [.. var digits, 's'] => (digits, 1000),
            [.. var digits, 'm'] => (digits, 60_000),
            [.. var digits, 'h'] => (digits, 3_600_000),
            _ => (text, 1000),
        };
        return double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture,
            out double count) && count * (unitMs / 1000) is var seconds && double.IsFinite(seconds)
            ? seconds
            : null;
    }
}
