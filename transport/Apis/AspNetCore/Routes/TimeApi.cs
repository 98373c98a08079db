using System.Globalization;
using System.Text.Json;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>Serves the HTTP routes that map a time to a revision, and revisions to their times.</summary>
internal static class TimeApi
{
    /// <summary>The maximum number of revisions in one request. This many fit in a URL, however large the numbers are.</summary>
    public const int RevisionsMax = 400;

    public static async Task RevisionAtAsync(HttpContext context, IKeyValueClient client)
    {
        DateTimeOffset time = TimeText.Read(new QueryText(context.Request.QueryString.Value, "at").FindText("at") ?? "")
            ?? throw Invalid($"at must be a timestamp with a time zone, such as {TimeText.Example}; encode the + of an offset as %2B");
        long revision = await client.GetRevisionAtAsync(time, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, revision, static (json, revision) => json.WriteNumber("revision"u8, revision)).ConfigureAwait(false);
    }

    public static async Task TimesAsync(HttpContext context, IKeyValueClient client)
    {
        string[] numbers = (new QueryText(context.Request.QueryString.Value, "revisions").FindText("revisions") ?? "").Split(',');
        List<(long Revision, RevisionTime? Time)> times = [];
        foreach (string number in numbers)
        {
            if (numbers.Length > RevisionsMax || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out long revision) || revision < 1)
                throw Invalid($"revisions must be a comma-separated list of 1 to {RevisionsMax} revisions, each 1 or greater");
            times.Add((revision, await client.GetTimeOfAsync(revision, context.RequestAborted).ConfigureAwait(false)));
        }

        await ApiResponse.WriteAsync(context, times, static (json, times) =>
        {
            json.WriteStartArray("times"u8);
            foreach ((long revision, RevisionTime? time) in times)
            {
                json.WriteStartObject();
                json.WriteNumber("revision"u8, revision);
                WriteTime(json, time);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }).ConfigureAwait(false);
    }

    /// <summary>Writes the property "time" into the current object. Its value is null if the time is not known.</summary>
    public static void WriteTime(Utf8JsonWriter json, RevisionTime? time)
    {
        if (time is not { } known)
        {
            json.WriteNull("time"u8);
            return;
        }

        json.WriteStartObject("time"u8);
        json.WriteString("earliest"u8, TimeText.Of(known.Earliest));
        json.WriteString("latest"u8, TimeText.Of(known.Latest));
        json.WriteEndObject();
    }

    private static ApiException Invalid(string message) => new(ApiError.InvalidRequest(message));
}
