using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>Reads and writes lease IDs and TTLs. An ID is a string in JSON, because JavaScript rounds 64-bit integers.</summary>
internal static class LeaseFields
{
    /// <exception cref="ApiException">The text is not a lease ID.</exception>
    public static long ParseId(ReadOnlySpan<byte> digits, string name) =>
        Utf8Parser.TryParse(digits, out long id, out int read) && read == digits.Length
            ? id
            : throw new ApiException(ApiError.InvalidRequest($"{name} must be a lease ID: a 64-bit integer, written in JSON as a string such as \"7587\""));

    /// <exception cref="ApiException">The value is not a lease ID.</exception>
    public static long ReadId(ref Utf8JsonReader reader, string name) =>
        reader.TokenType == JsonTokenType.Number && reader.TryGetInt64(out long id)
            ? id
            : ParseId(reader.TokenType == JsonTokenType.String ? RequestReader.Text(ref reader, name) : [], name);

    /// <summary>Reads a TTL in seconds. The range is checked before the conversion, which could overflow.</summary>
    /// <exception cref="ApiException">The value is not a valid TTL.</exception>
    public static TimeSpan ReadTimeToLive(ref Utf8JsonReader reader, string name) =>
        reader.TokenType == JsonTokenType.Number && reader.TryGetDouble(out double seconds)
            && seconds * 1000 is >= StoreLimits.TimeToLiveMsMin and <= StoreLimits.TimeToLiveMsMax
            ? TimeSpan.FromMilliseconds((long)Math.Round(seconds * 1000))
            : throw new ApiException(ApiError.InvalidRequest(string.Create(CultureInfo.InvariantCulture,
                $"{name} must be a number of seconds from {StoreLimits.TimeToLiveMsMin / 1000.0} to {StoreLimits.TimeToLiveMsMax / 1000}, without quotes")));

    public static void WriteId(Utf8JsonWriter json, ReadOnlySpan<byte> name, long id)
    {
        Span<byte> digits = stackalloc byte[20];
        _ = Utf8Formatter.TryFormat(id, digits, out int length);
        json.WriteString(name, digits[..length]);
    }

    public static void WriteSeconds(Utf8JsonWriter json, ReadOnlySpan<byte> name, TimeSpan time) =>
        json.WriteNumber(name, (decimal)time.Ticks / TimeSpan.TicksPerSecond);
}
