using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed record TimesResponseBody(TimedRevision[] Times);

internal sealed record TimedRevision(long Revision, TimeSpanResponseBody? Time);

internal sealed record TimeSpanResponseBody(DateTimeOffset Earliest, DateTimeOffset Latest);

/// <summary>Fetches and formats the times at which the entries in a response were last changed, for <c>--show-time</c>.</summary>
internal sealed class ChangeTimes
{
    private readonly Dictionary<long, TimeSpanResponseBody?> _times = [];

    public static Option<bool> MakeOption() => new("--show-time") { Description = "Print the time at which each key changed, in the first column" };

    public static CommandFailedException NodeTooOld() =>
        new(ExitCode.No, "this node does not record revision timestamps; update every node to 0.4 or later, then run 'dengine upgrade'");

    /// <summary>
    /// Formats the whole second after which the change was made, so that passing it to <c>--at</c> reads the state before the change. If only a longer interval
    /// is known, both ends are given, separated by a slash as in ISO 8601.
    /// </summary>
    public static string Text(TimeSpanResponseBody? time)
    {
        if (time is null) return "unknown";
        (long before, long after) = (time.Earliest.AddMilliseconds(-1).ToUnixTimeSeconds(), time.Latest.AddMilliseconds(-1).ToUnixTimeSeconds() + 1);
        string start = TimeOption.Text(DateTimeOffset.FromUnixTimeSeconds(before));
        return after - before == 1 ? start : $"{start}/{TimeOption.Text(DateTimeOffset.FromUnixTimeSeconds(after))}";
    }

    /// <summary>Fetches the times of the given revisions, and discards all previously fetched times.</summary>
    /// <returns>The cluster's error response, or null on success.</returns>
    public async Task<ClusterReply?> FetchAsync(ClusterClient cluster, IEnumerable<long> revisions, CancellationToken cancellationToken)
    {
        _times.Clear();
        foreach (long[] some in revisions.Distinct().Chunk(TimeApi.RevisionsMax))
        {
            ClusterReply reply = await cluster.GetAsync($"/times?revisions={string.Join(',', some)}", cancellationToken).ConfigureAwait(false);
            if (reply.Status != HttpStatusCode.OK) return reply.Status == HttpStatusCode.NotFound ? throw NodeTooOld() : reply;
            foreach (TimedRevision timed in JsonSerializer.Deserialize(reply.Body, ApiJson.Default.TimesResponseBody)!.Times)
                _times[timed.Revision] = timed.Time;
        }

        return null;
    }

    /// <summary>Returns the time column for a revision, including the trailing tab.</summary>
    public string ColumnOf(long revision) => $"{Text(_times[revision])}\t";

    /// <summary>Adds the field "time" to the JSON of an entry.</summary>
    public string AddTo(string entry, long revision)
    {
        string time = _times[revision] is { } known
            ? $$"""{"earliest":"{{TimeOption.Text(known.Earliest)}}","latest":"{{TimeOption.Text(known.Latest)}}"}"""
            : "null";
        return $$"""{{entry.TrimEnd()[..^1]}},"time":{{time}}}""";
    }
}
