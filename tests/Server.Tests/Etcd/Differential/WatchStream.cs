using System.Globalization;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using DEngine.Server.Tests.Processes;
using Etcdserverpb;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>One stream with its watches. A store may put several revisions into one response, so events are collected for each watch.</summary>
internal sealed class WatchStream : IDisposable
{
    private readonly Channel<WatchRequest> _requests = Channel.CreateUnbounded<WatchRequest>();
    private readonly CancellationTokenSource _end = new();
    private readonly Dictionary<long, List<JsonNode>> _events = [];
    private readonly IAsyncEnumerator<JsonObject> _responses;

    public WatchStream(Connection connection) =>
        _responses = connection.WatchAsync(_requests.Reader.ReadAllAsync(), _end.Token).GetAsyncEnumerator();

    public static long Number(JsonNode? field) => field is null ? 0 : long.Parse((string)field!, CultureInfo.InvariantCulture);

    public Task<JsonObject> AskAsync(WatchRequest request)
    {
        _requests.Writer.TryWrite(request);
        return NextNoticeAsync();
    }

    /// <summary>The next response without events.</summary>
    public async Task<JsonObject> NextNoticeAsync()
    {
        while (true)
        {
            if (await ReadAsync("a response without events") is { } notice) return notice;
        }
    }

    /// <summary>Waits for an event of this revision, unless it is 0, and takes all events of the watch so far.</summary>
    public async Task<JsonObject> TakeEventsAsync(long watch, long revision)
    {
        List<JsonNode> events = EventsOf(watch);
        while (revision > 0 && (events.Count == 0 || RevisionOf(events[^1]) < revision))
        {
            if (await ReadAsync($"revision {revision} at watch {watch}") is { } notice) return notice;
        }

        JsonObject taken = new() { ["events"] = new JsonArray([.. events]) };
        events.Clear();
        return taken;
    }

    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
    }

    private static long RevisionOf(JsonNode change) => Number(change["kv"]!["mod_revision"]);

    private List<JsonNode> EventsOf(long watch) => _events.TryGetValue(watch, out List<JsonNode>? events) ? events : _events[watch] = [];

    /// <returns>Null if the response had events.</returns>
    private async Task<JsonObject?> ReadAsync(string awaited)
    {
        Task<bool> next = _responses.MoveNextAsync().AsTask();
        if (await Task.WhenAny(next, Task.Delay(RealCluster.WaitLimit, _end.Token)) != next || !await next)
            throw new InvalidDataException($"the watch stream does not send {awaited}");
        JsonObject response = _responses.Current;
        if (response["events"] is not JsonArray batch) return response;

        List<JsonNode> events = EventsOf(Number(response["watch_id"]));
        if (events.Count > 0 && RevisionOf(batch[0]!) <= RevisionOf(events[^1])) throw new InvalidDataException($"a revision is split or repeated: {response}");
        if (Number(response["header"]!["revision"]) < RevisionOf(batch[^1]!)) throw new InvalidDataException($"the header is behind its events: {response}");
        events.AddRange(batch.Select(change => change!.DeepClone()));
        return null;
    }
}
