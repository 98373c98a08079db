using System.Buffers;
using System.Text.Json;

namespace DEngine.Sqlite;

/// <summary>
/// The format of the reply to a <see cref="StatementList"/>: an array of series. In a series, <c>[count,increment]</c> stands for that many further values,
/// each of which equals its predecessor (0) or is the next integer (1). So the keys 5 to 10,004 are <c>[5,[9999,1]]</c>.
/// </summary>
internal static class SeriesJson
{
    /// <summary>
    /// Replicas compare these bytes. The default encoder escapes everything outside ASCII, so they do not depend on .NET's version of Unicode.
    /// </summary>
    public static byte[] Write(List<object?>[] allSeries)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartArray();
            foreach (List<object?> series in allSeries) Write(json, series);
            json.WriteEndArray();
        }

        return buffer.WrittenSpan.ToArray();
    }

    public static List<object?>[] Read(ReadOnlySpan<byte> json) => [.. JsonElement.Parse(json).EnumerateArray().Select(ReadSeries)];

    private static void Write(Utf8JsonWriter json, List<object?> series)
    {
        json.WriteStartArray();
        for (int i = 0; i < series.Count;)
        {
            if (i == 0 || IncrementAt(series, i) is not { } increment)
            {
                ValueJson.Write(json, series[i++]);
                continue;
            }

            int start = i++;
            while (i < series.Count && IncrementAt(series, i) == increment) i++;
            json.WriteStartArray();
            json.WriteNumberValue(i - start);
            json.WriteNumberValue(increment);
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    private static int? IncrementAt(List<object?> series, int position) => (series[position - 1], series[position]) switch
    {
        (long previous, long value) when previous < long.MaxValue && value == previous + 1 => 1,
        (byte[] previous, byte[] value) when previous.AsSpan().SequenceEqual(value) => 0,
        var (previous, value) => Equals(previous, value) ? 0 : null,
    };

    private static List<object?> ReadSeries(JsonElement items)
    {
        List<object?> series = [];
        foreach (JsonElement item in items.EnumerateArray())
        {
            if (item.ValueKind != JsonValueKind.Array) series.Add(ValueJson.Read(item));
            else for (int count = item[0].GetInt32(); count > 0; count--) series.Add(item[1].GetInt32() == 0 ? series[^1] : (long)series[^1]! + 1);
        }

        return series;
    }
}
