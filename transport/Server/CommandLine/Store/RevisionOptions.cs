using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>The options of a command that reads the past: a revision, or a time for which the cluster names the revision.</summary>
internal sealed class RevisionOptions
{
    private readonly Option<DateTimeOffset?> _at = TimeOption.Make("Read the store as it was at this time");
    private readonly Option<long?> _revision = new("--revision")
    {
        Description = "Read the store as it was at this revision",
        HelpName = "N",
        CustomParser = WholeNumber.OptionalFrom(0L),
    };

    /// <summary>Goes on with the revision that the store had at a time, unless the cluster refuses the time.</summary>
    public static async Task<ClusterReply> AtAsync(ClusterClient cluster, DateTimeOffset time, Func<long, Task<ClusterReply>> ask, CancellationToken cancellationToken)
    {
        ClusterReply reply = await cluster.GetAsync($"/revision?at={TimeOption.Text(time)}", cancellationToken).ConfigureAwait(false);
        return reply.Status == HttpStatusCode.OK ? await ask(JsonSerializer.Deserialize(reply.Body, ApiJson.Default.PutAnswer)!.Revision).ConfigureAwait(false)
            : reply.Status == HttpStatusCode.NotFound ? throw ChangeTimes.NodeTooOld()
            : reply;
    }

    public void AddTo(Command command)
    {
        command.Add(_revision);
        command.Add(_at);
        TimeOption.Exclude(command, _revision, _at);
    }

    /// <param name="cluster">Is asked for the revision at a time.</param>
    /// <param name="parsed">The command's arguments.</param>
    /// <param name="read">Gets what to append to its query: nothing for the present.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public Task<ClusterReply> ReadAsync(ClusterClient cluster, ParseResult parsed, Func<string, Task<ClusterReply>> read, CancellationToken cancellationToken) =>
        parsed.GetValue(_at) is { } time ? AtAsync(cluster, time, revision => read($"&revision={revision}"), cancellationToken)
        : read(parsed.GetValue(_revision) is { } number ? $"&revision={number}" : "");
}
