using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>The options of a command that reads an earlier state: a revision, or a time that the cluster resolves to a revision.</summary>
internal sealed class RevisionOptions
{
    private readonly Option<DateTimeOffset?> _at = TimeOption.Make("Read the store as it was at this time");
    private readonly Option<long?> _revision = new("--revision")
    {
        Description = "Read the store as it was at this revision",
        HelpName = "N",
        CustomParser = WholeNumber.OptionalFrom(0L),
    };

    /// <summary>
    /// Resolves a time to the revision that the store had then, and passes it to <paramref name="ask"/>. Returns the cluster's error response if it rejects the
    /// time.
    /// </summary>
    public static async Task<ClusterReply> AtAsync(
        ClusterClient cluster, DateTimeOffset time, Func<long, Task<ClusterReply>> ask, CancellationToken cancellationToken)
    {
        ClusterReply reply = await cluster.GetAsync($"/revision?at={TimeOption.Text(time)}", cancellationToken).ConfigureAwait(false);
        return reply.Status == HttpStatusCode.OK
            ? await ask(JsonSerializer.Deserialize(reply.Body, ApiJson.Default.PutResponseBody)!.Revision).ConfigureAwait(false)
            : reply.Status == HttpStatusCode.NotFound ? throw ChangeTimes.NodeTooOld()
            : reply;
    }

    public void AddTo(Command command)
    {
        command.Add(_revision);
        command.Add(_at);
        TimeOption.Exclude(command, _revision, _at);
    }

    /// <param name="cluster">The cluster that resolves a time to a revision.</param>
    /// <param name="parsed">The command's arguments.</param>
    /// <param name="read">Performs the read. Its argument is the text to append to the query string, which is empty for the current state.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public Task<ClusterReply> ReadAsync(
        ClusterClient cluster, ParseResult parsed, Func<string, Task<ClusterReply>> read, CancellationToken cancellationToken) =>
        parsed.GetValue(_at) is { } time ? AtAsync(cluster, time, revision => read($"&revision={revision}"), cancellationToken)
        : read(parsed.GetValue(_revision) is { } number ? $"&revision={number}" : "");
}
