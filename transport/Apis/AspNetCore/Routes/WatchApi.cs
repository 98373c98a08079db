using System.Globalization;
using DEngine.Engine;
using DEngine.Protocol.Identity;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>Parses a watch request over HTTP, and checks whether the watch may start. <see cref="WatchStream"/> sends the events.</summary>
internal sealed class WatchApi(NodeHandle node, HttpRequestLimits limits)
{
    public const string LastEventHeader = "Last-Event-ID";

    /// <summary>
    /// The header that identifies the lineage to which revisions belong. A cluster begins a new lineage when it is restored from a backup or accepts
    /// a loss, and may then reuse revisions. A client that sends the header back when it resumes cannot unknowingly continue in another lineage.
    /// </summary>
    public const string HistoryHeader = "DEngine-History";

    private static readonly string[] Names = ["key", "prefix", "start", "end", "from_revision", "previous", "skip_puts", "skip_deletes", "encoding", "times"];

    /// <summary>Gets whether the events contain values. The web UI watches without them until its user asks.</summary>
    public bool WithValues { get; init; } = true;

    public async Task WatchAsync(HttpContext context, IKeyValueClient client)
    {
        QueryText query = new(context.Request.QueryString.Value, Names);
        KeyRange keys = query.RequireKeys();
        RequestNotes.Of(context)?.Key = keys.Start;
        long? lastSeen = LastEventOf(context.Request);
        long from = query.FindNumber("from_revision") ?? 0;
        bool wantsBase64 = query.IsBase64() ?? false;
        bool withTimes = query.Flag("times");
        KeyWatchOptions options = new()
        {
            FromRevision = lastSeen + 1 ?? from,
            WithPrevious = query.Flag("previous"),
            SkipPuts = query.Flag("skip_puts"),
            SkipDeletes = query.Flag("skip_deletes"),
            WithProgress = true,
        };
        NodeParts parts = node.RequireReady();
        CheckAndSetHistoryHeader(context, parts.View.History);

        using IDisposable place = limits.HeldConnections.Take(context, parts.View, parts.Authentication);
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, node.Stopping);
        if (lastSeen is { } seen && seen > parts.View.Metrics.AppliedIndex)
            await ConfirmHistoryAsync(client, keys, seen, ending.Token).ConfigureAwait(false);
        using WatchStream stream =
            new(context, parts.Store.Service, parts.View.Metrics, client, wantsBase64, WithValues, limits, ending.Token) { WithTimes = withTimes };
        await stream.RunAsync(keys, options).ConfigureAwait(false);
    }

    private static void CheckAndSetHistoryHeader(HttpContext context, HistoryId history)
    {
        if (!history.IsFormed) return;
        string name = $"{history.Root:x16}-{history.Branch:x16}";
        if (context.Request.Headers[HistoryHeader].ToString() is { Length: > 0 } seen && seen != name) throw StoreErrors.HistoryChanged();
        context.Response.Headers[HistoryHeader] = name;
    }

    /// <summary>
    /// Checks that the cluster has reached the revision that the client has seen. One node may lag behind that revision, but the whole cluster does only if it
    /// has been rolled back.
    /// </summary>
    private static async Task ConfirmHistoryAsync(IKeyValueClient client, KeyRange keys, long seen, CancellationToken cancellationToken)
    {
        try
        {
            _ = await client.GetRangeAsync(keys, new RangeOptions { Revision = seen, Limit = 1, KeysOnly = true }, cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidRequestException e) when (e.Code == ErrorCodes.FutureRevision)
        {
            throw new InvalidRequestException(
                $"The watch has seen revision {seen}, which this cluster has not reached: this is a different cluster, or it was restored from a backup. "
                + "Read the current state, and watch from its revision.", ErrorCodes.HistoryChanged);
        }
        catch (RevisionCompactedException)
        {
            // The watch needs only the next revision, and reports an error itself if that has been compacted too.
        }
    }

    private static long? LastEventOf(HttpRequest request)
    {
        string text = request.Headers[LastEventHeader].ToString();
        return text.Length == 0 ? null
            : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long revision) && revision < long.MaxValue ? revision
            : throw new ApiException(ApiError.InvalidRequest($"{LastEventHeader} must be the ID of a /watch event, which is a revision"));
    }
}
